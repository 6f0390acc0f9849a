"""The administrator's certificate files, and the ways in which a round spoils them."""

from collections.abc import Callable, Mapping, Sequence
from pathlib import Path
from typing import NamedTuple

from support.replicated import ADDRESS
from support.tls import Authority
from support.world import World

DIRECTORY = "/etc/company"
KEY, FILE, CA = ALL = ("server.key", "server.crt", "company.crt")
YAML = f"    certificate: {{file: {DIRECTORY}/{FILE}, key: {DIRECTORY}/{KEY}, ca: {DIRECTORY}/{CA}}}\n"
LIFETIME_S = 25     # of a certificate that expires while a server uses it

Files = Mapping[str, str | None]        # the text by file name; None for a missing file


class Company:
    """Its certificate is valid for the virtual IP address and for all nodes."""

    def __init__(self, world: World, directory: Path) -> None:
        self.world, self.addresses = world, [ADDRESS, *(node.address() for node in world.lab.nodes)]
        for name in ("company", "other"):
            (directory / name).mkdir()
        self.authority, self.other = Authority(str(directory / "company")), Authority(str(directory / "other"))
        self.good = self.issue()

    def issue(self, addresses: Sequence[str] = (), authority: Authority | None = None, days_left: float = 365) -> Files:
        authority = authority or self.authority
        authority.install(self.world, "orders", list(addresses or self.addresses), (), days_left)
        return {name: (authority.directory / name).read_text() for name in ALL}

    def put(self, nodes: Sequence[str], files: Files) -> None:
        for node in map(self.world.lab.__getitem__, nodes):
            node.run(["mkdir", "-p", DIRECTORY])
            for name, text in files.items():
                if text is None:
                    node.run(["rm", f"{DIRECTORY}/{name}"])
                else:
                    node.put(text, f"{DIRECTORY}/{name}", 0o600)


class Mistake(NamedTuple):
    files: Callable[[Company], Files]
    roles: str = "primary replica others"
    needs: str = "certificates"
    lapses: bool = False        # the files are good at first, so the node is left without a valid certificate


MISTAKES = {
    "expired-certificate": Mistake(lambda company: company.issue(days_left=-1)),
    "wrong-names": Mistake(lambda company: company.issue(["192.0.2.1"])),
    "no-virtual-name": Mistake(lambda company: company.issue(company.addresses[1:]), needs="certificates one-site"),
    "wrong-key": Mistake(lambda company: {KEY: company.issue()[KEY]}),
    "other-authority": Mistake(lambda company: company.issue(authority=company.other)),
    "missing-files": Mistake(lambda _: dict.fromkeys(ALL)),
    "empty-files": Mistake(lambda _: dict.fromkeys(ALL, "")),
    "empty-ca": Mistake(lambda _: {CA: ""}),
    "lapsed-certificate": Mistake(lambda company: company.issue(days_left=LIFETIME_S / 86400), "replica",
                                  "certificates replicated", lapses=True),
}
