/* The keys under backup, and the released map `marks`, whose keys moved there. */
#include "config/schema.h"

#define SHIPPING(field) HF_FIELD(hf_cluster_spec, shipping.field)
#define SECOND INT64_C(1000)
#define DAY (86400 * SECOND)
#define SCRIPT "Put the command in a script, and install the script on every node."

/* What the two rows of a moved key share. */
#define POINT_INTERVAL                                                                             \
    .kind = HF_KIND_DURATION, SHIPPING(mark_ms), .min = 5 * SECOND, .max = 365 * DAY,              \
    .unset = "never", .example = "15min"
#define TEST_INTERVAL                                                                              \
    .kind = HF_KIND_DURATION, SHIPPING(drill_ms), .min = 10 * SECOND, .max = 365 * DAY,            \
    .unset = "never", .example = "7d"
#define TEST_DIRECTORY                                                                             \
    .kind = HF_KIND_PATH, SHIPPING(scratch), .unset = "none", .example = "/srv/spare"

static const char *const compressions[] = {"zstd", "none", NULL};

static const struct hf_key restore_test_keys[] = {
    {.name = "interval",
     .twin = "marks.drill",
     TEST_INTERVAL,
     .doc = "interval between automatic restore tests"},
    {.name = "directory",
     .twin = "marks.scratch",
     TEST_DIRECTORY,
     .doc = "directory into which restore tests restore the databases"},
    {0},
};

const struct hf_key hf_shipping_keys[] = {
    {.name = "repository",
     .former = "folder",
     .kind = HF_KIND_STORE,
     SHIPPING(folder),
     .effect = HF_EFFECT_NEXT_START,
     .unset = "none",
     .example = "s3://backups/holdfast",
     .doc = "location of archived logs, base backups and restore points: a directory that "
            "every node mounts, s3://BUCKET/PREFIX, or REMOTE:PATH for an rclone remote"},
    {.name = "endpoint",
     .kind = HF_KIND_TEXT,
     SHIPPING(endpoint),
     .unset = "Amazon S3",
     .example = "https://s3.example.com:9000",
     .doc = "URL of the server for an s3:// repository"},
    {.name = "credentials",
     .kind = HF_KIND_PATH,
     SHIPPING(credentials),
     .unset = "the host's IAM role, or root's rclone.conf",
     .example = "/etc/holdfast/backup.credentials",
     .doc = "file on every node: AWS credentials for an s3:// repository, or the rclone "
            "configuration that defines the remote"},
    {.name = "encryption_key",
     .kind = HF_KIND_PATH,
     SHIPPING(key),
     .unset = "no encryption",
     .example = "/etc/holdfast/backup.key",
     .doc = "file on every node with keys from age-keygen. The last key encrypts new backups, and "
            "all keys decrypt"},
    {.name = "compression",
     .kind = HF_KIND_CHOICE,
     SHIPPING(compression),
     .choices = compressions,
     .example = "zstd",
     .doc = "compression of base backups and logs. `none` writes plain files, which needs a "
            "directory and excludes encryption_key, rate and backups from a replica"},
    {.name = "rate",
     .kind = HF_KIND_NETWORK,
     SHIPPING(rate_mbit),
     .min = 1,
     .max = 1000000,
     .unset = "no limit",
     .example = "400Mbit/s",
     .doc = "highest rate at which a base backup reads the database"},
    {.name = "archive",
     .kind = HF_KIND_TEXT,
     SHIPPING(archive),
     .effect = HF_EFFECT_NEXT_START,
     .unset = "none",
     .beyond = SCRIPT,
     .example = "pgbackrest --stanza=%i archive-push %p",
     .doc = "shell command that archives one WAL or binary log file for instances with `backup: "
            "commands`. %p is the file's path, %f its name and %i the instance"},
    {.name = "fetch",
     .kind = HF_KIND_TEXT,
     SHIPPING(fetch),
     .unset = "none",
     .beyond = SCRIPT,
     .example = "pgbackrest --stanza=%i archive-get %f %p",
     .doc =
         "shell command that retrieves the archived log file %f to the path %p during a restore"},
    {.name = "unpack",
     .kind = HF_KIND_TEXT,
     SHIPPING(unpack),
     .unset = "none",
     .beyond = SCRIPT,
     .example = "/usr/local/bin/unpack %i %d '%t'",
     .doc = "shell command that restores a base backup of your own backup tool into the empty "
            "directory %d. If set, Holdfast takes no base backups"},
    {.name = "retention",
     .former = "keep",
     .kind = HF_KIND_DURATION,
     SHIPPING(keep_ms),
     .min = 10 * SECOND,
     .max = 3650 * DAY,
     .unset = "168h",
     .example = "14d",
     .doc = "how long the repository keeps restore points, base backups and logs"},
    {.name = "interval",
     .former = "base_every",
     .kind = HF_KIND_DURATION,
     SHIPPING(base_ms),
     .min = 10 * SECOND,
     .max = 365 * DAY,
     .unset = "24h",
     .example = "12h",
     .doc = "interval between base backups"},
    {.name = "restore_point_interval",
     .only = HF_NAMES_MANUAL,
     .twin = "marks.every",
     POINT_INTERVAL,
     .doc = "interval between automatic restore points"},
    {.name = "restore_test",
     .only = HF_NAMES_MANUAL,
     .kind = HF_KIND_MAP,
     .keys = restore_test_keys,
     .doc = "automatic restore tests. They need both keys and backup.restore_point_interval"},
    {0},
};

const struct hf_key hf_marks_keys[] = {
    {.name = "every", .twin = "backup.restore_point_interval", POINT_INTERVAL},
    {.name = "drill", .twin = "backup.restore_test.interval", TEST_INTERVAL},
    {.name = "scratch", .twin = "backup.restore_test.directory", TEST_DIRECTORY},
    {0},
};
