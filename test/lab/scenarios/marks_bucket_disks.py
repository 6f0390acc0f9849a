"""An instance on a shared disk keeps its backups in an S3 bucket."""

from support.bucket import Bucket
from support.marks import LEFT, ORDERS, SERVED_S, Shipped, Writers, expect_consistent, mark

CLUSTER = "native"
REST_S = 0.05


def test_bucket_with_shared_disks(world):
    with Bucket(world) as bucket:
        shipped = Shipped(world, LEFT, ORDERS)
        shipped.start(bucket.shipping())
        shipped.wait_based()
        with Writers(world.lab, shipped.instances, 2, REST_S) as writers:
            writers.wait_more()
            before = mark(shipped, writers, "before")
            for one in shipped.instances:
                world.cluster.run("db1", "move", one.name, "db3", timeout=SERVED_S)
            writers.wait_more()
            after = mark(shipped, writers, "after")
        for point in (before, after):
            expect_consistent(shipped, point)
