"""test_network.py BUILD: `validate` with real firewalld, ufw, nftables, iptables and NetworkManager.

Each firewall verdict is compared with what the kernel does to packets from a second network namespace.
"""

import json
import socket
import subprocess
import sys
import unittest

from sandbox import enter, sh, wait_for, write

CLUSTER = """cluster: test
networks: {public: {subnet: 10.77.0.0/24}, private: {subnet: 10.77.1.0/24}}
nodes:
  db1: {public: 10.77.0.11, private: 10.77.1.11}
  db2: {public: 10.77.0.12, private: 10.77.1.12}
  db3: {public: 10.77.0.13, private: 10.77.1.13}
instances:
  main:
    engine: {type: postgresql, data: /srv/main/data}
    disks: [{device: /dev/disk/by-id/wwn-0x6001405a11ce0001, mount: /srv/main}]
    address: 10.77.0.101
"""
SEND = """import socket, sys
for network, port in ((1, 5405), (0, 5406)):
    for host in (12, 13):
        sender = socket.socket(type=socket.SOCK_DGRAM)
        sender.bind((f"10.77.{network}.{host}", 0))
        sender.sendto(b"x", (f"10.77.{network}.11", port))
try:
    socket.create_connection(("10.77.0.101", 5432), 1, ("10.77.0.200", 0))
    print("connected")
except OSError:
    pass
"""


def setUpModule():
    write("/run/cluster.yaml", CLUSTER)
    sh(f"hostname db1; cp -r {PREFIX}/lib/firewalld /usr/lib && ip netns add peer")
    for n in (0, 1):
        sh(f"ip link add eth{n} up type veth peer name eth{n} netns peer && ip -n peer link set eth{n} up")
        for host in (12, 13, 200):
            sh(f"ip -n peer address add 10.77.{n}.{host}/24 dev eth{n}")
    sh("mkdir /run/dbus && dbus-daemon --system --fork")


def validate(category):
    """Returns the worst result of each check on this node, and the checks."""
    write("/run/facts.json", sh(f"{PREFIX}/bin/holdfast inspect facts"))
    out = sh(f"{PREFIX}/bin/holdfast validate /run/cluster.yaml --facts /run/facts.json --json --only {category}"
             " || [ $? = 9 ]")
    checks = {check["id"].split(".")[1]: check for check in json.loads(out)["checks"]}
    return {name: max((seen["result"] for seen in check["seen"] if seen.get("node") == "db1"), default=None,
                      key=["pass", "not-run", "warning", "fail"].index) for name, check in checks.items()}, checks


def delivered():
    """Whether all Corosync packets arrive, and whether a client can connect."""
    with socket.create_server(("", 5432)), socket.socket(type=socket.SOCK_DGRAM) as private, \
            socket.socket(type=socket.SOCK_DGRAM) as public:
        private.bind(("", 5405))
        public.bind(("", 5406))
        connected = bool(sh("ip netns exec peer python3 -S -", input=SEND))
        try:
            for link in (private, private, public, public):
                link.settimeout(1)
                link.recv(1)
        except socket.timeout:
            return False, connected
        return True, connected


class Node(unittest.TestCase):
    def start(self, *argv):
        daemon = subprocess.Popen(argv, stdout=subprocess.DEVNULL, stderr=subprocess.DEVNULL)
        self.addCleanup(daemon.wait)
        self.addCleanup(daemon.terminate)


class Firewall(Node):
    def setUp(self):
        sh("ip address add 10.77.0.11/24 dev eth0 && ip address add 10.77.0.101/24 dev eth0 && "
           "ip address add 10.77.1.11/24 dev eth1")
        self.addCleanup(sh, "nft flush ruleset && ip -4 address flush eth0 && ip -4 address flush eth1")

    def after(self, command, corosync, engine):
        sh(command)
        results, checks = validate("network")
        with self.subTest(command):
            self.assertEqual(delivered(), (corosync == "pass", engine == "pass"))
            self.assertEqual((results["firewall-corosync"], results["firewall-engine"]), (corosync, engine),
                             (checks["firewall-corosync"], checks["firewall-engine"]))
        return json.dumps(checks["firewall-engine"])

    def test_firewalld(self):
        self.start("firewalld", "--nofork", "--nopid")
        wait_for("nft list chain inet firewalld filter_IN_public && firewall-cmd --state")
        self.assertIn("--add-port=5432/tcp", self.after("true", "fail", "fail"))
        self.after("firewall-cmd --add-service=holdfast --add-service=holdfast-web", "pass", "fail")
        self.after("firewall-cmd --add-port=5432/tcp", "pass", "pass")
        self.after("firewall-cmd --zone=work --add-interface=eth0", "fail", "fail")
        self.after("firewall-cmd --zone=trusted --add-source=10.77.0.12 --add-source=10.77.0.13", "pass", "warning")
        self.after("firewall-cmd --zone=work --add-rich-rule='rule family=ipv4 source address=10.77.0.192/26 "
                   "service name=postgresql accept'", "pass", "pass")

    def test_ufw(self):
        sh("sed -i /^IPT_SYSCTL/d /etc/default/ufw")
        self.assertIn("ufw allow", self.after("ufw --force enable", "fail", "fail"))
        self.after("ufw allow 5405:5406/udp && ufw allow in on eth1 to any port 5432", "pass", "fail")
        self.after("ufw limit proto tcp from 10.77.0.192/26 to any port 3306,5432", "pass", "pass")
        self.after("ufw insert 1 deny from 10.77.1.13", "fail", "pass")

    def test_nftables(self):
        def table(name, policy, rules, more=""):
            chain = f"chain i {{ type filter hook input priority 0; policy {policy}; {rules}; }}"
            return f"echo 'table {name} {{\n{more}\n{chain}\n}}' | nft -f -"

        self.after(table("ip6 a", "drop", "counter"), "pass", "pass")
        self.after(table("inet b", "drop", "ct state vmap { established : accept, invalid : drop }; "
                         "iifname vmap { eth0 : goto c, eth1 : jump c }; accept",
                         "set nodes { type ipv4_addr; flags interval; elements = { 10.77.0.11-10.77.0.13 }; }\n"
                         "chain c { ip saddr != @nodes return; udp dport > 5405 accept; }"), "pass", "fail")
        self.after("nft insert rule inet b i meta mark 7 accept", "pass", "warning")
        self.after("nft insert rule inet b i ip daddr 10.77.0.101 tcp dport '{ 22, 5432 }' accept", "pass", "pass")
        self.after(table("ip d", "accept", "meta l4proto { tcp, udp } th dport 5406-5432 reject"), "fail", "fail")

    def test_legacy_iptables(self):
        self.addCleanup(sh, "iptables-legacy -F")
        sh("iptables-legacy -A INPUT -m conntrack --ctstate ESTABLISHED,RELATED -j ACCEPT")
        self.after("iptables-legacy -A INPUT ! -i lo -m comment --comment 'a \" -j ACCEPT' -j REJECT", "fail", "fail")
        self.after("iptables-legacy -I INPUT -i eth+ -p tcp --syn --dport 5432 -m state --state NEW -j ACCEPT",
                   "fail", "pass")


class System(Node):
    def after(self, command, check, result):
        sh(command)
        results, checks = validate("system")
        self.assertEqual(results[check], result, checks[check])

    def test_network_manager(self):
        config = "/etc/NetworkManager/conf.d/test.conf"
        write("/etc/NetworkManager/NetworkManager.conf",
              "[main]\nplugins=keyfile\nno-auto-default=*\ndns=none\nauth-polkit=false\nhostname-mode=none\n")
        self.start("NetworkManager", "--no-daemon")
        wait_for("nmcli -t device | grep ^eth0")
        sh("nmcli connection add type ethernet con-name c ifname eth0 ipv4.method manual ipv6.method disabled "
           "ipv4.addresses 10.77.0.11/24")
        wait_for("nmcli connection up c")
        for command, result in (
                ("true", "warning"),
                (f"printf '[main]\nignore-carrier=*,except:interface-name:eth0\n' >{config}", "warning"),
                (f"printf '[device-a]\nmatch-device=interface-name:eth*\nignore-carrier=yes\n' >{config}", "pass"),
                (f"printf '[main]\nignore-carrier=*\n' >{config}", "pass"),
                ("nmcli connection modify c autoconnect no", "warning"),
                ("nmcli connection modify c autoconnect yes ipv4.addresses 10.77.0.110/24", "warning"),
                ("nmcli connection modify c +ipv4.addresses 10.77.0.101/24", "fail")):
            self.after(command, "network-manager", result)

    def test_selinux_files(self):
        self.after("mount -t tmpfs tmpfs /sys/fs && mkdir -p /sys/fs/selinux /etc/selinux", "selinux", "pass")
        self.addCleanup(sh, "umount /sys/fs")
        self.after("echo 1 >/sys/fs/selinux/enforce", "selinux", "warning")
        self.after("echo 0 >/sys/fs/selinux/enforce; echo '#SELINUX=enforcing' >/etc/selinux/config", "selinux", "pass")
        self.after("echo SELINUX=Enforcing >/etc/selinux/config", "selinux", "warning")

    def test_dnf_automatic_files(self):
        write("/etc/systemd/system/timers.target.wants/dnf-automatic.timer", "")
        for text, result in (("[commands]\napply_updates = no", "pass"), ("apply_updates = True", "warning"),
                             ("[base]\nexcludepkgs = corosync*, holdfast", "pass")):
            self.after(f"echo '{text}' >>/etc/dnf/automatic.conf", "dnf-automatic", result)


if __name__ == "__main__":
    enter()
    PREFIX = sys.argv.pop(1) + "/stage/usr/local"
    unittest.main()
