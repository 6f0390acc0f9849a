<cib epoch="9" num_updates="0" admin_epoch="0">
  <configuration>
    <crm_config>
      <cluster_property_set id="options">
        <nvpair id="options-name" name="cluster-name" value="demo"/>
      </cluster_property_set>
    </crm_config>
    <nodes>
      <node id="1" uname="db1"/>
      <node id="2" uname="db2"/>
    </nodes>
    <resources>
      <group id="lvm">
        <primitive id="vg" class="ocf" provider="heartbeat" type="LVM-activate">
          <instance_attributes id="vg-ia">
            <nvpair id="vg-vgname" name="vgname" value="vg-lvm"/>
            <nvpair id="vg-vg_access_mode" name="vg_access_mode" value="system_id"/>
          </instance_attributes>
        </primitive>
        <primitive id="data" class="ocf" provider="heartbeat" type="Filesystem">
          <instance_attributes id="data-ia">
            <nvpair id="data-device" name="device" value="/dev/vg-lvm/data"/>
            <nvpair id="data-directory" name="directory" value="/srv/lvm"/>
            <nvpair id="data-fstype" name="fstype" value="ext4"/>
          </instance_attributes>
        </primitive>
        <primitive id="wal" class="ocf" provider="heartbeat" type="Filesystem">
          <instance_attributes id="wal-ia">
            <nvpair id="wal-device" name="device" value="/dev/mapper/vg--lvm-wal"/>
            <nvpair id="wal-directory" name="directory" value="/srv/lvm/wal"/>
            <nvpair id="wal-fstype" name="fstype" value="ext4"/>
            <nvpair id="wal-options" name="options" value="noatime"/>
          </instance_attributes>
        </primitive>
        <primitive id="ip1" class="ocf" provider="heartbeat" type="IPaddr2">
          <instance_attributes id="ip1-ia">
            <nvpair id="ip1-ip" name="ip" value="10.77.0.131"/>
            <nvpair id="ip1-cidr_netmask" name="cidr_netmask" value="24"/>
          </instance_attributes>
        </primitive>
        <primitive id="ip2" class="ocf" provider="heartbeat" type="IPaddr2">
          <instance_attributes id="ip2-ia">
            <nvpair id="ip2-ip" name="ip" value="10.77.0.132"/>
            <nvpair id="ip2-cidr_netmask" name="cidr_netmask" value="24"/>
          </instance_attributes>
        </primitive>
        <primitive id="pg" class="ocf" provider="heartbeat" type="pgsql">
          <instance_attributes id="pg-ia">
            <nvpair id="pg-pgdata" name="pgdata" value="/srv/lvm/data"/>
          </instance_attributes>
          <operations>
            <op id="pg-start" name="start" interval="0s" timeout="180s"/>
            <op id="pg-monitor" name="monitor" interval="30s" timeout="30s"/>
          </operations>
        </primitive>
      </group>
    </resources>
    <constraints/>
  </configuration>
</cib>
