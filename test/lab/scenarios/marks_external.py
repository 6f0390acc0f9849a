"""A restore verifies a base backup that another tool has taken, or says that it cannot."""

from support import database
from support.marks import FOLDER, LEFT, SERVED_S, Shipped, refused
from support.world import expect

CLUSTER = "native"
SHIPPING = f"""shipping:
  folder: {FOLDER}
  archive: cp %p {FOLDER}/own/%f
  fetch: cp {FOLDER}/own/%f %p
  unpack: cp -r {FOLDER}/own/base/. %d && touch %d/.tool && echo >> %d/postgresql.conf"""


def test_marks_external_base_backup(world):
    shipped = Shipped(world, LEFT)
    shipped.mount()
    world.in_node("db1", f"install -d -o postgres {FOLDER}/own")
    shipped.start(SHIPPING, "commands")
    world.in_node("db1", f"cd /; runuser -u postgres -- {database.BIN}/pg_basebackup -h /run/holdfast/left "
                         f"-c fast --no-sync -D {FOLDER}/own/base", timeout=SERVED_S)
    world.cluster.run("db1", "mark", "point")

    def warnings():
        return [one["code"] for one in shipped.restore("point")["instances"][0]["warnings"]]
    expect("base-unverified" not in warnings(), "the tool's own changes pass verification")
    base = shipped.shared / "own/base"
    (base / "base/1/1259").write_bytes(b"")
    refused(world, "base/1/1259", "restore", "--to", "point", "--into", "/srv/spare/damaged")
    manifest = base / "backup_manifest"
    manifest.write_text(manifest.read_text().replace('"Start-LSN": "0/', '"Start-LSN": "1/'))
    expect("base-unverified" in warnings(), "the manifest of another backup is not used, and the restore says so")
