"""A dead node's place is taken by another computer, with the commands of docs/how-to/replace-node.md."""

import re
from pathlib import Path

from .world import World, expect

PAGE = Path(__file__).resolve().parents[2] / "docs/how-to/replace-node.md"
LINE = re.compile(r"^(db\d)# (.*?)(?:  +# .*)?$", re.MULTILINE)


def documented() -> list[tuple[str, str]]:
    """(node, command) of the page: db3 is dead, db1 is a member."""
    section = PAGE.read_text(encoding="utf-8").split("## Replace a node", 1)[1].split("\n## ", 1)[0]
    return LINE.findall(section)


def type_in(world: World, lost: str, member: str, name: str = "") -> str:
    """Everything, the new computer being switched on before it has to do something. It may get another name.
    Returns what the removal said."""
    address = {net: world.node(lost).address(net) for net in ("public", "private")}
    said: list[str] = []
    typed = documented()
    expect([command.split()[1] for _, command in typed] == ["node", "node", "join"], f"the page has three: {typed}")
    for node, command in typed:
        command = command.replace("db3", name or lost if said else lost)
        command = command.replace("10.77.0.13", address["public"]).replace("10.77.1.13", address["private"])
        if node == "db3":
            world.lab.replace(lost)
        token = said[-1].strip() + "\n" if node == "db3" else ""
        done = world.node(lost if node == "db3" else member).run(command, check=False, stdin=token.encode(), timeout=90)
        expect(done.rc == 0, f"{node}: {command}: {done}")
        said.append(done.out)
    return said[0]
