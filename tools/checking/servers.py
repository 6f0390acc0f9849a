"""The database servers that jobs need beside the host's."""

from collections.abc import Iterator


def install(*servers: str) -> tuple[str, ...]:
    """The command that installs servers."""
    return ("sh", "-ec", 'for one; do tools/install-engine "$one"; done', "sh", *servers) if servers else ()


def servers_of(name: str, tests: list[str]) -> Iterator[str]:
    """The servers that a job of scenarios needs beside the host's."""
    if "operations_upgrade_of_a_subscriber" in tests:
        yield from ("postgresql-17-debian", "postgresql-17", "postgresql-18")
    elif "/life_cycle" in name or "/marks_ranges/" in name:
        yield "postgresql-17-debian"
    if any("mysql" in test for test in tests):
        yield from ("mysql-8.0", "mysql-8.4")
    if any("mariadb_11_8" in test for test in tests):
        yield "mariadb-11.8"
