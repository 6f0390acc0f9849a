/* environment.c - removes the variables that would change Holdfast's connections. */
#include "base/environment.h"

#include <stdbool.h>
#include <string.h>
#include <unistd.h>

static bool configures_clients(const char *entry)
{
    static const char *const prefixes[] = {"PG",   "MYSQL_",    "MARIADB_",      "LIBMYSQL_",
                                           "KRB5", "SSL_CERT_", "OPENSSL_CONF=", "SSLKEYLOGFILE="};
    for (size_t p = 0; p < sizeof(prefixes) / sizeof(prefixes[0]); p++) {
        if (strncmp(entry, prefixes[p], strlen(prefixes[p])) == 0)
            return true;
    }
    return false;
}

void hf_environment_clean(void)
{
    char **kept = environ;
    if (!kept)
        return;
    for (char **entry = environ; *entry; entry++) {
        if (!configures_clients(*entry))
            *kept++ = *entry;
    }
    *kept = NULL;
}
