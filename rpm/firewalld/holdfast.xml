<?xml version="1.0" encoding="utf-8"?>
<service>
  <short>Holdfast cluster</short>
  <description>Traffic between Holdfast nodes: Corosync, joining, forced quorum and backups for new MariaDB replicas. Database ports are not included.</description>
  <port protocol="udp" port="5405-5406"/>
  <port protocol="tcp" port="5410"/>
  <port protocol="udp" port="5410"/>
  <port protocol="tcp" port="5413"/>
</service>
