"""Checks on Holdfast's answers that do not depend on the wording of its messages.

    expect_refusal(world, "db3", "move msgbox db1", "node-drained", "db1")
    wait_warning(world, "db2", "disk-in-use", "/mnt/backup", node="db3")
    wait_record(world, "db2", since, "power-is-off", node="db1")

`asked` is the node that answers. `data` are strings that a message must contain however it is worded: names, paths,
configuration keys or suggested commands. `fields` are JSON fields and their expected values.
"""

import json
from typing import Any

from .cluster import COMMAND_S
from .world import World, expect, wait_until

Json = dict[str, Any]

WAIT_S = 180        # some warnings come from checks that run once a minute
HISTORY = "200"
CLIENT = """
import json, socket, sys
peer = socket.socket(socket.AF_UNIX)
peer.connect("/run/holdfast/control.sock")
lines = peer.makefile()
for request in sys.argv[1:]:
    peer.sendall(request.encode() + b"\\n")
    answer = next(line for line in lines if "ok" in json.loads(line))
print(answer)
"""
# For each command: its verb on the control socket, and the fields that take its arguments.
REQUESTS = {"move": ("move", "instance", "node"), "drain": ("drain", "node"), "resume": ("resume", "node"),
            "promote": ("promote", "instance"), "demote": ("demote", "instance"), "node remove": ("remove", "node"),
            "patch start": ("patch-start",), "patch pause": ("patch-pause",), "patch resume": ("patch-resume",)}


def mentions(text: str, *data: str) -> bool:
    """Whether the text contains all the data, ignoring line wrapping."""
    unwrapped = " ".join(text.split())
    return all(" ".join(one.split()) in unwrapped for one in data)


def has_line(text: str, *data: str) -> bool:
    """Whether a single line contains all the data."""
    return any(mentions(line, *data) for line in text.splitlines())


def control(world: World, asked: str, *requests: Json) -> Json:
    """Send the requests over one connection to the node's control socket, and return the last answer."""
    done = world.in_node(asked, ["python3", "-IS", "-c", CLIENT, *map(json.dumps, requests)], timeout=COMMAND_S)
    return json.loads(done.out)


def _request(command: str) -> Json:
    name = next(name for name in REQUESTS if command.startswith(name))
    verb, *keys = REQUESTS[name]
    return {"verb": verb, **dict(zip(keys, command.removeprefix(name).partition(" --")[0].split()))}


def expect_refusal(world: World, asked: str, command: str, code: str, *data: str, request: Json | None = None) -> Json:
    """Expect exit code 1 from the command, and return the daemon's error object.

    The command line prints no error code, so the request is repeated on the control socket. By default it is built
    from the command's arguments, without the options.
    """
    done = world.cluster.attempt(asked, *command.split())
    expect(done.rc == 1 and mentions(done.err, *data), f"holdfast {command} is refused and mentions {data}: {done}")
    answer = control(world, asked, request or _request(command))
    expect(answer.get("error", {}).get("code") == code, f"holdfast {command} is refused with {code}: {answer}")
    return answer["error"]


def _warnings(world: World, asked: str, code: str, data: tuple[str, ...], fields: Json) -> list[Json] | None:
    """The matching warnings, or None if the node does not answer."""
    status = world.cluster.status(asked)
    return status and [one for one in status["warnings"] if one["code"] == code and fields.items() <= one.items() and
                       mentions(" ".join(one.get(key) or "" for key in ("text", "detail", "hint")), *data)]


def wait_warning(world: World, asked: str, code: str, *data: str, **fields: Any) -> Json:
    return wait_until(lambda: _warnings(world, asked, code, data, fields), WAIT_S,
                      f"{asked} reports the warning {code} {data} {fields}")[0]


def wait_no_warning(world: World, asked: str, code: str, *data: str, **fields: Any) -> None:
    wait_until(lambda: _warnings(world, asked, code, data, fields) == [], WAIT_S,
               f"{asked} clears the warning {code} {data} {fields}")


def records(world: World, asked: str, since: int = 0, code: str | None = None, **fields: Any) -> list[Json]:
    """History records after decision `since` with this reason code (None: any), oldest first."""
    return [one for one in world.cluster.ask(asked, "history", "-n", HISTORY)["records"]
            if one["index"] > since and fields.items() <= one.items() and
            code in (None, (one["reason"] or {}).get("code"))]


def history_end(world: World, asked: str = "db2") -> int:
    """The value for `since` that excludes the records of earlier scenarios."""
    return max(one["index"] for one in records(world, asked))


def wait_record(world: World, asked: str, since: int, code: str | None, *data: str, by: str = "",
                **fields: Any) -> Json:
    """Return the newest matching record. `by` is a substring of that field, which may arrive after the record."""
    def matching() -> list[Json]:
        return [one for one in records(world, asked, since, code, **fields) if by in one.get("by", "") and
                mentions(f"{one['text']} {(one['reason'] or {}).get('text', '')}", *data)]
    return wait_until(matching, WAIT_S, f"the history on {asked} has {code} {data} {by} {fields}")[-1]


def findings(world: World, asked: str, check: str, result: str, *arguments: str) -> list[Json]:
    """The findings of one `holdfast validate` check that have this result."""
    answer = json.loads(world.cluster.attempt(asked, "validate", *arguments, "--json", "--only", check).out)
    return [seen for one in answer["checks"] if one["id"] == check for seen in one["seen"] if seen["result"] == result]


def plan(world: World, asked: str) -> Json:
    """The answer of `holdfast plan`, whether or not its verdict holds."""
    return json.loads(world.cluster.attempt(asked, "plan", "--json").out)
