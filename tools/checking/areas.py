"""Feature areas of the cluster scenarios. Every file in test/lab/scenarios belongs to exactly one."""

from fnmatch import fnmatch

# Area: (patterns of its files, the scenarios that `make check` runs).
AREAS = {
    "failover": ("failures early next_in_line pauses replay", "power_cut_of_the_owner"),
    "fencing": ("fencing fence_kinds", "power_switch_fences"),
    "watchdog": ("watchdog event_loop", "daemon_that_hangs"),
    "quorum": ("quorum corosync forced*", "node_with_an_old_file_comes_back"),
    "witness": ("witness*", "pair_power_cut_of_db1"),
    "storage": ("storage create* free_disk places stale layers*", "file_that_names_other_data"),
    "multipath": ("multipath*", "assumption_03_one_cable_of_the_owner"),
    "network": ("addresses names layouts*", "address_taken_away"),
    "health": ("health recovery_time", "hung_postmaster"),
    "daemon": ("processes unseen leaks rest orderly*", "drain_of_an_administrator_stays"),
    "administration": ("administration diagnostics versions export said words", "config_history_and_rollback"),
    "nodes": ("setup* removal* replacing*", "node_remove_and_back removal_waits_for_held_up_members"),
    "planning": ("demand drill validate", "drill_from_another_node"),
    "engines": ("engine* companions", "ocf_agent"),
    "mariadb": ("mariadb mariadb_apparmor copies_mariadb*", "copy_of_mariadb"),
    "sqlserver": ("sqlserver*", "sqlserver_move_and_drain"),
    "replicas": ("copies* arrays sites*", "copy_takes_the_place_of_a_lost_disk"),
    "replicated": ("replicated* regions*", "replicated_power_cut members_mariadb_elections"),
    "zones": ("zones*", "zones_mariadb"),
    "backups": ("marks* life_cycle*", "marks_folder"),
    "differential": ("differential*", "differential_postgresql differential_mariadb"),
    "applications": ("poolers guard strings", "poolers_hold_every_planned_move"),
    "alerts": ("alerts", "alerts_tell_a_cable_and_a_broken_way_but_no_drain"),
    "monitoring": ("watched web", "haproxy_follows_the_instance"),
    "security": ("environment keys roles tls*", "key_is_renewed who_may_do_what tls_switch_postgresql"),
    "systemd": ("systemd_*", ""),
    "upgrade": ("upgrade released* patch", "rolling_upgrade"),
}


def area_of(file: str) -> str:
    """The first area that matches."""
    for area, (patterns, _) in AREAS.items():
        if any(fnmatch(file, pattern) for pattern in patterns.split()):
            return area
    raise SystemExit(f"test/lab/scenarios/{file}.py has no feature area: add it to tools/checking/areas.py")
