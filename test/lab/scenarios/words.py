"""What is said is so: the cause of a failure, who asked, how much room there is, and the manual's commands."""

import re
import shlex

from support import REPOSITORY
from support.answers import control, expect_refusal, has_line, history_end, mentions, wait_record
from support.world import INSTANCES, expect, wait_until

CLUSTER = "quick"
ON_KERNELS = ("documented_commands_work",)
MSGBOX = INSTANCES["msgbox"]
SERVER = "/usr/lib/postgresql/15/bin/postgres"


def _warnings(world, node, code):
    return [w for w in world.cluster.ask(node, "status")["warnings"] if w["code"] == code]


def _move_fails(world):
    """For a cause that no look sees beforehand. Then db3 is passed over."""
    world.in_node("db3", f"mount --bind /bin/false {SERVER}")
    refused = world.cluster.attempt("db2", "move", "msgbox", "db3")
    world.in_node("db3", ["umount", SERVER])
    wait_until(lambda: world.cluster.instance("msgbox", "db2")["could_not"], 20, "db3 counts as unfit")
    wait_until(lambda: world.cluster.instance("msgbox", "db2")["next"] == "db2", 20, "and is not next")
    return refused


def test_a_failed_move_is_explained(world):
    """By the command itself, then by every node: what was said, where the rest is, who asked for it."""
    since = history_end(world)
    _move_fails(world)
    world.cluster.run("db2", "online", "msgbox")
    wait_until(lambda: world.cluster.instance("msgbox", "db2")["next"] == "db3", 20, "online forgets it")
    refused = _move_fails(world)
    expect(refused.rc == 1 and has_line(refused.err, "msgbox-postgresql.log", "db3"),
           f"the error names the server log and its node: {refused}")
    for node in ("db1", "db2", "db3"):
        found = wait_until(lambda n=node: (w := _warnings(world, n, "start-failed")) and w[0].get("detail") and w, 20,
                           f"{node} hears of it")
        expect([w["instance"] for w in found] == ["msgbox"] and mentions(refused.err, found[0]["detail"]),
               f"{node} gives the same cause as the command: {found} {refused}")
        wait_record(world, node, since, "requested-move", by="root", instance="msgbox")
    world.cluster.run("db2", "move", "msgbox", "db3")
    expect(wait_until(lambda: not _warnings(world, "db1", "start-failed"), 20, "what is mended is not told"),
           "a start that works ends the warning")


SLIP = "shared_bufers"


def _slip(world, node):
    world.in_node(node, f"echo '{SLIP} = 64MB' >> {MSGBOX['data']}/postgresql.conf")
    return f'"{SLIP}" in file "{MSGBOX["data"]}/postgresql.conf" line '


def _mend(world):
    """Fix the file on the last owner, which still holds the reservation."""
    wait_until(lambda: world.cluster.instance("msgbox", "db2")["phase"] in ("stranded", "failed"), 120,
               "no node can start it")
    world.cluster.run("db2", "offline", "msgbox")
    node = world.cluster.instance("msgbox", "db2")["last_owner"]
    world.in_node(node, f"mount {shlex.quote(world.lab.device(MSGBOX['lun']))} {MSGBOX['mount']} && "
                        f"sed -i /{SLIP}/d {MSGBOX['data']}/postgresql.conf && umount {MSGBOX['mount']}")
    world.cluster.run("db2", "online", "msgbox")
    world.cluster.wait_online("msgbox")


def _settled_refusal(world):
    answer = control(world, "db2", {"verb": "move", "instance": "msgbox", "node": "db1"})
    expect(not answer["ok"], f"the move is refused: {answer}")
    return answer["error"]["code"] != "in-transition" and answer["error"]


def _stop_with_a_slip(world):
    """It cannot wait for somebody to mend it: history tells, and afterwards there is nothing to move."""
    since = history_end(world)
    world.in_node("db1", ["systemctl", "stop", "holdfastd"], timeout=120)
    wait_record(world, "db2", since, None, by="msgbox", kind="stop", instance="msgbox")
    world.in_node("db1", ["systemctl", "start", "holdfastd"])
    world.cluster.wait_members(3)
    error = wait_until(lambda: _settled_refusal(world), 60, "db1 has tried it, too")
    expect(error["code"] in ("no-owner-left", "engine-start-failed"), f"msgbox has failed and is not offline: {error}")


def _goes_back_once_mended(world):
    """db3 is to have it as soon as it can; but it would not start there either."""
    to_db3 = world.yaml.replace("{preferred: [db1, db3]}", "{preferred: [db3, db1]}\n    failback: immediate", 1)
    expect(to_db3 != world.yaml, "the file names msgbox's owners")
    world.cluster.apply(to_db3, "db2")
    stays = world.cluster.instance("msgbox", "db2")
    expect((stays["owner"], stays["phase"]) == ("db1", "online"), f"it is not stopped to go back: {stays}")
    world.in_node("db1", ["sed", "-i", f"/{SLIP}/d", f"{MSGBOX['data']}/postgresql.conf"])
    world.cluster.wait_online("msgbox", "db3", 90)     # once it was looked at
    wait_until(lambda: not _warnings(world, "db3", "would-not-start"), 20, "what is mended is not told")
    world.cluster.apply(world.yaml, "db2")
    world.cluster.run("db2", "move", "msgbox", "db1")


def test_a_slip_is_found_before_a_stop(world):
    """The engine is asked first, and serves on; with --force its own words tell what it failed of."""
    world.cluster.run("db2", "offline", "msgbox")    # forgets earlier failovers, which would hold a failback
    world.cluster.run("db2", "online", "msgbox")
    world.cluster.wait_online("msgbox", "db1")
    with world.rows("main"):
        said = _slip(world, "db1")
        for command in ("move msgbox db3", "drain db1 --yes"):
            expect_refusal(world, "db2", command, "would-not-start", said, "--force")
        expect(world.serves("db1", "msgbox"), "nothing was stopped")
        found = wait_until(lambda: _warnings(world, "db3", "would-not-start"), 20, "status warns of it")
        expect(said in found[0]["text"], f"with the line: {found}")
        _goes_back_once_mended(world)
        _slip(world, "db1")
        expect(world.cluster.attempt("db2", "move", "msgbox", "db3").rc == 1, "the next slip is found, too")
        _stop_with_a_slip(world)
        _mend(world)
        owner = world.cluster.instance("msgbox", "db2")["owner"]
        other = "db1" if owner != "db1" else "db3"
        said = _slip(world, owner)
        expect(world.cluster.attempt("db2", "move", "msgbox", other).rc == 1, "refused again")
        forced = world.cluster.attempt("db2", "move", "--force", "msgbox", other)
        expect(forced.rc == 1 and said in forced.err, f"it says what it failed of: {forced}")
        _mend(world)
        found = [w for w in _warnings(world, "db2", "engine-ended") if w["instance"] == "msgbox"]
        expect(not found, f"what never started did not end by itself: {found}")


def test_every_node_tells_room(world):
    """Of the disks of what runs elsewhere, too, and of its own state."""
    def told():
        status = world.cluster.ask("db3", "status")
        rooms = [room for i in status["instances"] for room in i["space"]]
        return len(rooms) == 2 and all(n["space"] for n in status["nodes"]) and status
    status = wait_until(told, 60, "db3 knows how much room there is")
    room = next(i for i in status["instances"] if i["name"] == "msgbox")["space"][0]
    expect(room["mount"] == MSGBOX["mount"] and 0 < room["free_bytes"] < room["size_bytes"], f"{room}")
    world.in_node("db1", f"fallocate -l {room['free_bytes'] * 97 // 100} {MSGBOX['mount']}/big")
    try:
        found = wait_until(lambda: _warnings(world, "db2", "disk-fills"), 60, "a warning before it is full")
        expect(found[0]["instance"] == "msgbox", f"{found}")
        expect(world.cluster.instance("msgbox")["phase"] == "online", "it serves")
    finally:
        world.in_node("db1", ["rm", f"{MSGBOX['mount']}/big"])
    wait_until(lambda: not _warnings(world, "db2", "disk-fills"), 60, "the warning ends")


def _guides():
    """The text of all how-to guides."""
    return "".join(page.read_text(encoding="utf-8") for page in sorted(REPOSITORY.glob("docs/how-to/*.md")))


def _documented(title):
    """The commands of a section of a how-to guide, for the disk of msgbox."""
    page = _guides()
    section = re.search(rf"^###? {title}\n(.*?)^##", page, re.M | re.S)[1]
    block = re.search(r"^```(?:console)?\n(.*?)^```", section, re.M | re.S)[1]
    return [line.removeprefix("# ") for line in block.splitlines() if line.startswith("# ")]


def _type(world, node, command):
    device = world.lab.device(MSGBOX["lun"])
    typed = command.replace("/dev/disk/by-id/wwn-...0001", shlex.quote(device))
    if typed.startswith("e2fsck"):
        typed = f"script -qec {shlex.quote(typed)} /dev/null"   # which wants a terminal
    done = world.in_node(node, typed, check=False, timeout=120)
    expect(done.rc == 0, f"`{typed}` works on {node}: {done}")
    return done.out


def _type_what_changes_nothing(world):
    """The blocks on the configuration and on reports, and what the text between them says to look at."""
    page = _guides()
    looks = ("holdfast config diff cluster.yaml", "holdfast config history", "corosync-cfgtool -s",
             "corosync-quorumtool -s", "ip -br link", "holdfastd --version", "sg_persist -n -k DEVICE")
    expect(all(f"`{look}`" in page for look in looks), "the page has them")
    newest = world.in_node("db1", "ls /var/lib/holdfast/events | grep '^[0-9]*$' | tail -1").out.strip()
    for command in (*_documented("Apply a change"), *_documented("Collect the event logs"), *looks):
        meant = command.replace("00000007", newest).replace("14:00", "$(date +%H:%M)")
        if not command.startswith("vi "):
            _type(world, "db1", "cd /root && " + meant.replace("DEVICE", world.lab.device(MSGBOX["lun"])))
    world.in_node("db1", "rm /root/*-events.tar.gz")


def _restore_with_slips(world, offline, online):
    """Typed in a folder on the disk, beside somebody else who is there; and umount is forgotten."""
    inside = f"cd {MSGBOX['data']}; "
    done = world.in_node("db1", inside + offline, check=False)
    expect(done.rc == 1 and mentions(done.err, MSGBOX["data"], "cd /"), f"nobody kills their own shell: {done}")
    world.in_node("db1", inside + "setsid tail -f /dev/null < /dev/null > /dev/null 2>&1 &")
    wait_until(lambda: world.in_node("db1", ["pgrep", "-x", "tail"], check=False).rc == 0, 20, "tail runs")
    since = history_end(world)
    _type(world, "db1", offline)
    wait_record(world, "db2", since, None, "db1", "tail", instance="msgbox")
    _type(world, "db1", "mount --mkdir /dev/disk/by-id/wwn-...0001 /mnt/repair")
    done = world.in_node("db2", online, check=False)
    _type(world, "db1", "umount /mnt/repair")
    expect(done.rc == 1 and has_line(done.err, "db1", "/mnt/repair"), f"the repair keeps its disk: {done}")


def test_documented_commands_work(world):
    """A backup comes back on the last owner; the disk is cleared, and then mounted, on another node."""
    restore = _documented("Replace files on the disk")
    expect([c.split()[0] for c in restore] == ["holdfast", "mount", "umount", "holdfast"], f"{restore}")
    repair = _documented("A file system needs repair")
    expect(repair[1].startswith("e2fsck"), f"{repair}")
    _restore_with_slips(world, restore[0], restore[-1])
    for command in (*restore[1:], *repair, *_documented("Connect on the owner")):
        _type(world, "db1", command)
    world.cluster.wait_online("msgbox", "db1")
    _type_what_changes_nothing(world)
    clear = _documented("A disk has a foreign reservation")
    _type(world, "db1", "holdfast offline msgbox")
    for command in clear[:-1]:
        _type(world, "db3", command)
    _type(world, "db3", restore[1])
    _type(world, "db3", restore[2])
    _type(world, "db3", clear[-1])
    world.cluster.wait_online("msgbox", None)
