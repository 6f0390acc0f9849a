/*
 * holdfast_commit.c - a PostgreSQL module: no success is reported before the synchronous replicas
 * have confirmed the commit. README.md explains the gaps that it closes.
 *
 * A cancelled wait continues. A terminated wait ends the process without another word to its
 * client. A subscription's worker confirms to its publisher only what the replicas have.
 * The role with which Holdfast promotes a replica stays a superuser.
 */
#include "postgres.h"

#include "access/xact.h"
#include "access/xlog.h"
#include "commands/defrem.h"
#include "common/username.h"
#include "fmgr.h"
#include "miscadmin.h"
#include "pgstat.h"
#include "replication/logicalworker.h"
#include "replication/origin.h"
#include "replication/syncrep.h"
#include "replication/walreceiver.h"
#include "storage/latch.h"
#include "storage/proc.h"
#include "tcop/tcopprot.h"
#include "tcop/utility.h"
#include "utils/acl.h"
#include "utils/guc.h"

PG_MODULE_MAGIC;

#define KEEPALIVE_MS 500
#define FEEDBACK_BYTES 34 /* a type, three positions, a time and a flag */

/* NOLINTNEXTLINE(bugprone-reserved-identifier): PostgreSQL chooses the name */
PGDLLEXPORT void _PG_init(void);

static emit_log_hook_type next_log_hook;
static ProcessUtility_hook_type next_utility_hook;
static walrcv_send_fn next_send;
static bool in_feedback;
static enum { NOT_CONTINUED, UNCONFIRMED, CONFIRMED } outcome; /* of continue_wait */
static int configured_log_level; /* 0 unless log_min_messages is lowered */

/* The log hook sees only messages that go to the server log, where LOG ranks above WARNING. */
static void begin_wait(void)
{
    if (log_min_messages > WARNING || log_min_messages == LOG) {
        configured_log_level = log_min_messages;
        log_min_messages = WARNING;
    }
}

/* When the postmaster dies, PostgreSQL abandons the wait and sets only ProcDiePending. The process
 * would carry on, and none of its later commits would wait. */
static void end_wait(void)
{
    if (configured_log_level)
        log_min_messages = configured_log_level;
    configured_log_level = 0;
    if (ProcDiePending)
        InterruptPending = true;
}

/* The process is still in the queue, so a WAL sender wakes it. Returns false if it must exit.
 * A subscription's worker leaves the queue after KEEPALIVE_MS. */
static bool continue_wait(void)
{
    for (;;) {
        int events;
        ResetLatch(MyLatch);
        QueryCancelPending = false;
        outcome = MyProc->syncRepState == SYNC_REP_WAIT_COMPLETE ? CONFIRMED : UNCONFIRMED;
        if (outcome == CONFIRMED)
            return true;
        if (ProcDiePending)
            return false;
        events =
            WaitLatch(MyLatch, WL_LATCH_SET | WL_POSTMASTER_DEATH | (in_feedback ? WL_TIMEOUT : 0),
                      KEEPALIVE_MS, WAIT_EVENT_SYNC_REP);
        if (events & WL_POSTMASTER_DEATH)
            ProcDiePending = true;
        else if (events & WL_TIMEOUT)
            return true;
    }
}

/* PostgreSQL issues a warning just before it gives up a wait. Sending that to the client would also
 * flush a CommandComplete that the extended protocol has queued before the commit. */
static void on_message(ErrorData *message)
{
    if (message->elevel == WARNING && message->funcname &&
        strcmp(message->funcname, "SyncRepWaitForLSN") == 0 &&
        MyProc->syncRepState != SYNC_REP_NOT_WAITING) {
        message->output_to_client = false;
        if (continue_wait()) {
            message->output_to_server = false;
            return;
        }
        whereToSendOutput = DestNone;
    }
    if (next_log_hook)
        next_log_hook(message);
}

static XLogRecPtr flushed_position(void)
{
#if PG_VERSION_NUM >= 150000
    return GetFlushRecPtr(NULL);
#else
    return GetFlushRecPtr();
#endif
}

static void set_synchronous_commit(const char *value)
{
    SetConfigOption("synchronous_commit", value, PGC_BACKEND, PGC_S_OVERRIDE);
}

/* Returns whether the replicas have that WAL. The cancel request passes the wait on to
 * continue_wait, and stays pending if there was nothing to wait for. */
static bool wait_briefly(XLogRecPtr position)
{
    const char *configured = GetConfigOption("synchronous_commit", false, false);
    bool confirmed;
    set_synchronous_commit("on");
    HOLD_INTERRUPTS();
    begin_wait();
    outcome = NOT_CONTINUED;
    in_feedback = true;
    QueryCancelPending = true;
    SyncRepWaitForLSN(position, false);
    confirmed = outcome == NOT_CONTINUED ? QueryCancelPending : outcome == CONFIRMED;
    in_feedback = false;
    QueryCancelPending = false;
    end_wait();
    RESUME_INTERRUPTS();
    set_synchronous_commit(configured);
    return confirmed;
}

/* A worker reports what is flushed locally, and the publisher never sends that again. One wait
 * covers all transactions since the last report, so the commits themselves can be asynchronous.
 * Meanwhile, reports without positions keep the publisher's wal_sender_timeout from expiring. */
static void send_feedback(WalReceiverConn *publisher, const char *buffer, int length)
{
    static const char keepalive[FEEDBACK_BYTES] = {'r'};
    static bool resumed;
    XLogRecPtr position;
    /* The first report includes the commits of the previous worker, which may not be flushed. */
    if (!resumed && replorigin_session_origin != InvalidRepOriginId)
        (void)replorigin_session_get_progress(true);
    resumed = true;
    position = flushed_position();
    while (!wait_briefly(position) && !ProcDiePending)
        next_send(publisher, keepalive, sizeof(keepalive));
    if (!ProcDiePending)
        next_send(publisher, buffer, length);
}

static void on_transaction(XactEvent event, void *unused)
{
    (void)unused;
    if (event == XACT_EVENT_PRE_COMMIT || event == XACT_EVENT_PRE_PREPARE)
        begin_wait();
    else
        end_wait();
    /* A worker reads its subscription in a transaction before it connects to the publisher. */
    if (!next_send && WalReceiverFunctions && IsLogicalWorker()) {
        next_send = WalReceiverFunctions->walrcv_send;
        WalReceiverFunctions->walrcv_send = send_feedback;
    }
}

/* Holdfast logs in under the name of the server's system user. The change would reach every
 * replica, and Holdfast could neither undo it nor promote one. */
static void protect_role(const char *role)
{
    char *unused;
    const char *own = get_user_name(&unused);
    if (own && role && strcmp(role, own) == 0)
        ereport(ERROR, (errcode(ERRCODE_OBJECT_IN_USE),
                        errmsg("role \"%s\" must remain a superuser with that name", role),
                        errdetail("Holdfast needs this role for a failover."),
                        errhint("To restrict the role, use pg_hba.conf.")));
}

static void check_roles(Node *statement)
{
    ListCell *cell;
    if (IsA(statement, AlterRoleStmt)) {
        foreach(cell, ((AlterRoleStmt *)statement)->options)
        {
            DefElem *option = lfirst(cell);
            if (strcmp(option->defname, "superuser") == 0 && !defGetBoolean(option))
                protect_role(get_rolespec_name(((AlterRoleStmt *)statement)->role));
        }
    } else if (IsA(statement, DropRoleStmt)) {
        foreach(cell, ((DropRoleStmt *)statement)->roles)
            protect_role(((RoleSpec *)lfirst(cell))->rolename);
    } else if (IsA(statement, RenameStmt) && ((RenameStmt *)statement)->renameType == OBJECT_ROLE) {
        protect_role(((RenameStmt *)statement)->subname);
    }
}

/* These two statements wait before any transaction event. Their own transaction calls end_wait. */
static void on_utility(PlannedStmt *plan, const char *text, bool read_only,
                       ProcessUtilityContext context, ParamListInfo parameters,
                       QueryEnvironment *environment, DestReceiver *receiver,
                       QueryCompletion *completion)
{
    check_roles(plan->utilityStmt);
    if (IsA(plan->utilityStmt, TransactionStmt)) {
        TransactionStmtKind kind = ((TransactionStmt *)plan->utilityStmt)->kind;
        if (kind == TRANS_STMT_COMMIT_PREPARED || kind == TRANS_STMT_ROLLBACK_PREPARED)
            begin_wait();
    }
    next_utility_hook(plan, text, read_only, context, parameters, environment, receiver,
                      completion);
}

void _PG_init(void)
{
    next_log_hook = emit_log_hook;
    emit_log_hook = on_message;
    next_utility_hook = ProcessUtility_hook ? ProcessUtility_hook : standard_ProcessUtility;
    ProcessUtility_hook = on_utility;
    RegisterXactCallback(on_transaction, NULL);
}
