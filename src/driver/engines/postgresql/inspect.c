/*
 * inspect.c - does the server of an instance run on this node, and which process is it?
 *
 * Happy path: the instance's cgroup has processes; the main one is that whose parent is outside. No
 * file of the instance is read: its disk may hang. Failure modes: no cgroup can be read -> the text
 * says so.
 */
#include "driver/engines/postgresql/postgresql.h"

void hf_postgresql_inspect(const struct hf_driver_request *request, struct hf_driver_reply *reply)
{
    reply->inspect.engine_running = hf_server_runs(request->instance, reply);
    if (reply->inspect.engine_running)
        reply->inspect.engine_pid = hf_server_main_process(request->instance, 0);
}
