#!/usr/bin/python3
"""What `holdfast upgrade` refuses for MySQL and MariaDB before it starts an operation.

    test_upgrade.py HOLDFAST
"""

import json
import sys
import unittest

import test_config
from test_config import OK, REFUSED, USAGE, Daemon, cluster_yaml

INSTANCES = """  orders:
    engine: {type: mysql, data: /var/lib/orders}
    storage: replicated
  shop:
    engine: {type: mariadb, data: /srv/shop/data}
    disks: [{device: /dev/disk/by-id/wwn-0x6001405a11ce0009, mount: /srv/shop}]
    address: 10.77.0.109
"""


class Cluster(Daemon):
    """The primary of orders is on db1. `outputs` overrides what a node's check reports."""

    def __init__(self, outputs=None, **replica):
        super().__init__([cluster_yaml(extra=INSTANCES)])
        self.outputs, self.replica = outputs or {}, {"safe": True, "streams": True, **replica}

    def answer(self, request):
        if request["verb"] == "backup-job":
            return {"ok": True, "data": {node: {"done": True, "running": "8.0", **self.outputs.get(node, {})}
                                         for node in ("db1", "db2", "db3")}}
        reply = super().answer(request)
        if request["verb"] == "status":
            members = [{"name": f"orders@db{n}", "owner": f"db{n}", "phase": "online",
                        "copy": {"leader": "orders@db1", **({"role": "primary"} if n == 1 else self.replica)}}
                       for n in (1, 2, 3)]
            reply["data"]["instances"] = [{"name": "orders", "engine": "mysql", "members": members},
                                          {"name": "shop", "engine": "mariadb"},
                                          {"name": "main", "engine": "postgresql"}]
        return reply


class Upgrade(unittest.TestCase):
    def check(self, cluster, arguments, code, text):
        with cluster:
            result = cluster.run("upgrade", *arguments.split())
        self.assertEqual(result[0], code, result)
        self.assertIn(text, result[1] + result[2])
        self.assertNotIn("operation-start", [request["verb"] for request in cluster.asked])
        self.assertIsNone(cluster.applied())
        return result[1]

    def test_the_arguments_must_suit_the_engine(self):
        for arguments, code, text in (("orders --rollback --yes", REFUSED, "Restore a backup"),
                                      ("shop --to 11.8 --yes", REFUSED, "shared storage"),
                                      ("orders --to 11 --yes", USAGE, "release series"),
                                      ("orders --to 8.4.2 --yes", USAGE, "holdfast patch"),
                                      ("orders --to 8.4 --copy --yes", USAGE, "only to PostgreSQL"),
                                      ("main --to 17.2 --yes", USAGE, "major version")):
            with self.subTest(arguments):
                self.check(Cluster(), arguments, code, text)

    def test_the_members_must_be_ready(self):
        for cluster, text in ((Cluster(streams=False), "orders@db2 is not replicating"),
                              (Cluster(safe=False), "no synchronized replica"),
                              (Cluster({"db3": {"fault": "not installed"}}), "orders on db3: not installed")):
            with self.subTest(text):
                self.check(cluster, "orders --to 8.4 --yes", REFUSED, text)

    def test_the_plan_omits_upgraded_members(self):
        out = self.check(Cluster({"db2": {"running": "8.4"}}), "orders --to 8.4 --dry-run --json", OK, "rolling")
        self.assertEqual(json.loads(out)["instances"][0]["outdated"], ["orders@db1", "orders@db3"])

    def test_an_upgraded_instance_needs_nothing(self):
        self.check(Cluster(), "orders --to 8.0", OK, "already at version 8.0")


if __name__ == "__main__":
    test_config.HOLDFAST = sys.argv.pop(1)
    unittest.main(verbosity=2)
