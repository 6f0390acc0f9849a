/* Members with WAL segments of 1 MiB, so that a test can write and remove many of them. */
#ifndef HF_TEST_DRIVER_POSTGRESQL_SMALL_WAL_H
#define HF_TEST_DRIVER_POSTGRESQL_SMALL_WAL_H

#include "test_driver_postgresql_group.h"

#define SMALL_WAL "min_wal_size = 2MB\nmax_wal_size = 1GB\n"

static void configure(const char *settings)
{
    SHELL("cd /; runuser -u postgres -- %s --wal-segsize=1 %s >/dev/null",
          hf_postgresql_program(&members[A].engine, members[A].engine.version, "pg_resetwal").path,
          data(A));
    server_write(&members[A], "postgresql.conf",
                 hf_ship_path(SETTINGS SMALL_WAL "%s", settings).text);
}

static void write_segments(unsigned m, unsigned count)
{
    while (count--)
        sql(m, LOCAL "INSERT INTO t VALUES (1); SELECT pg_switch_wal()");
}

static void remove_wal(unsigned m)
{
    sql(m, "SELECT pg_drop_replication_slot(slot_name) FROM pg_replication_slots WHERE NOT active");
    sql(m, "CHECKPOINT");
    assert_true(sql(m, "SELECT count(*) FROM pg_ls_waldir() WHERE length(name) = 24 AND "
                       "substr(name, 9) < substr(pg_walfile_name(pg_current_wal_lsn()), 9)") < 4);
}

#endif
