"""What a scenario needs beside the product and the host's packages: other servers, releases and systemd nodes."""

import re
from collections.abc import Iterable
from fnmatch import fnmatch

from .builds import BUILD
from .job import SOURCE, Command

# Server: patterns of the scenarios that use it. The scenarios in engine_versions*.py have the server in their name.
SERVERS = {
    "postgresql-17-debian": "life_cycle_postgresql life_cycle_replicated_postgresql major_upgrade_and_back "
                            "layout_upgrade_postgresql operations_struck_upgrade operations_pause_the_pooler "
                            "operations_upgrade_checks_first operations_upgrade_finishes_on_a_replica "
                            "operations_upgrade_does_not_start "
                            "ranges_across_an_upgrade regions_*_upgrade site_follows_an_upgrade",
    "postgresql-17": "operations_upgrade_of_a_subscriber",
    "postgresql-18": "operations_upgrade_of_a_subscriber",
    "mariadb-11.8": "upgrade_mariadb_11_8_*",
    "mariadb-plugins": "adopted_* mariadb_replicas_are_aligned",
    "mysql-8.0": "upgrade_mysql_*",
    "mysql-8.4": "*mysql*",
    "minio": "bucket_* replicated_production systemd_tutorial systemd_ansible_production release_*_encrypted_*",
}


def servers_of(file: str, test: str) -> list[str]:
    """The arguments for tools/install-engine. For example, ("marks_bucket", "bucket_outage_mariadb") needs minio."""
    if file.startswith("engine_versions"):
        engine, *version = test.partition("version_")[2].split("_")
        return [f"{engine}-{'.'.join(version)}"]
    return [server for server, patterns in SERVERS.items() if any(fnmatch(test, one) for one in patterns.split())]


def builds_of(file: str) -> list[Command]:
    """The commands that prepare systemd nodes, and build the release that the scenario's file names in RELEASE."""
    text = (SOURCE / f"test/lab/scenarios/{file}.py").read_text(encoding="utf-8")
    commands: list[Command] = [("lab/prepare-systemd", str(BUILD))] if file.startswith("systemd_") else []
    return commands + [("tools/released", str(BUILD), commit) for commit in re.findall(r'(?m)^RELEASE = "(\w+)"', text)]


def install(*servers: str) -> list[Command]:
    """The commands that install servers."""
    return [("tools/install-engine", server) for server in servers]


def preparation_of(scenarios: Iterable[tuple[str, str]]) -> list[Command]:
    """The commands that prepare everything for these scenarios, each given as (file, test)."""
    return sorted({command for file, test in scenarios
                   for command in install(*servers_of(file, test)) + builds_of(file)})
