/*
 * known_settings.c - the keys of mssql.conf that Microsoft documents, for a node whose mssql-conf
 * cannot be asked. A later version has more: one that is not here is doubted, never refused.
 */
#include <string.h>

#include "base/name.h"
#include "driver/engines/sqlserver/sqlserver.h"

static const char *const keys[] = {
    "bulkadmin.allowedpathslist",
    "control.alternatewritethrough",
    "control.hestacksize",
    "control.stoponguestprocessfault",
    "control.writethrough",
    "coredump.captureminiandfull",
    "coredump.coredumptype",
    "coredump.disablecoredump",
    "distributedtransaction.allowonlysecurerpccalls",
    "distributedtransaction.fallbacktounsecurerpcifnecessary",
    "distributedtransaction.maxlogsize",
    "distributedtransaction.memorybuffersize",
    "distributedtransaction.servertcpport",
    "distributedtransaction.trace_cm",
    "distributedtransaction.trace_contact",
    "distributedtransaction.trace_gateway",
    "distributedtransaction.trace_log",
    "distributedtransaction.trace_misc",
    "distributedtransaction.trace_proxy",
    "distributedtransaction.trace_svc",
    "distributedtransaction.trace_trace",
    "distributedtransaction.trace_util",
    "distributedtransaction.trace_xa",
    "distributedtransaction.tracefilepath",
    "distributedtransaction.turnoffrpcsecurity",
    "errorlog.numerrorlogs",
    "eula.accepteula",
    "eula.accepteulaml",
    "extensibility.datadirectories",
    "extensibility.outboundnetworkaccess",
    "filelocation.defaultbackupdir",
    "filelocation.defaultdatadir",
    "filelocation.defaultdumpdir",
    "filelocation.defaultlogdir",
    "filelocation.errorlogfile",
    "filelocation.masterdatafile",
    "filelocation.masterlogfile",
    "hadr.hadrenabled",
    "language.lcid",
    "memory.disablememorypressure",
    "memory.enablecontainersharedmemory",
    "memory.memory_optimized",
    "memory.memorylimitmb",
    "network.disablesssd",
    "network.enablekdcfromkrb5conf",
    "network.forceencryption",
    "network.forcesecureldap",
    "network.forcestrict",
    "network.ipaddress",
    "network.ipv6dnsrecordslimit",
    "network.kerberoscredupdatefrequency",
    "network.kerberoskeytabfile",
    "network.privilegedadaccount",
    "network.rpcport",
    "network.tcpport",
    "network.tlscert",
    "network.tlsciphers",
    "network.tlskey",
    "network.tlsprotocols",
    "network.trustedexternaldomains",
    "sqlagent.databasemailprofile",
    "sqlagent.enabled",
    "sqlagent.errorlogfile",
    "sqlagent.errorlogginglevel",
    "sqlagent.jobhistorymaxrows",
    "sqlagent.jobhistorymaxrowsperjob",
    "sqlagent.startupwaitforalldb",
    "telemetry.customerfeedback",
    "telemetry.userrequestedlocalauditdirectory",
};

const char *hf_sqlserver_nearest_key(const char *key)
{
    const char *nearest = NULL;
    unsigned least = 1 + (unsigned)strnlen(key, 64) / 3;
    for (size_t k = 0; k < sizeof(keys) / sizeof(keys[0]); k++) {
        unsigned distance = hf_name_distance(keys[k], key);
        if (distance < least) {
            nearest = keys[k];
            least = distance;
        }
    }
    return nearest;
}
