/*
 * test_driver_network.h - two network namespaces, a node and a peer that are joined by a veth pair.
 * Both end with the process. After setup the test is in that of the node.
 */
#ifndef TEST_DRIVER_NETWORK_H
#define TEST_DRIVER_NETWORK_H

#include <fcntl.h>
#include <sched.h>
#include <setjmp.h>
#include <spawn.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>
#include <stdio.h>
#include <string.h>
#include <sys/wait.h>
#include <unistd.h>

#include <cmocka.h>

#define STALE_MAC "02:00:00:00:00:99"

extern char **environ;

static int node_fd;
static int peer_fd;

/* ip with the words of one line; fails the test when ip fails. */
static void ip(const char *line)
{
    char text[256];
    char *argv[32] = {(char *)(uintptr_t) "ip"};
    char *rest = text;
    size_t n = 1;
    pid_t pid;
    int status;
    (void)snprintf(text, sizeof(text), "%s", line);
    while (rest && n < 31)
        argv[n++] = strsep(&rest, " ");
    assert_int_equal(posix_spawnp(&pid, "ip", NULL, NULL, argv, environ), 0);
    assert_int_equal(waitpid(pid, &status, 0), pid);
    if (status != 0)
        fail_msg("ip %s", line);
}

static void enter(int fd)
{
    assert_int_equal(setns(fd, CLONE_NEWNET), 0);
}

static int new_namespace(void)
{
    assert_int_equal(unshare(CLONE_NEWNET), 0);
    int fd = open("/proc/self/ns/net", O_RDONLY | O_CLOEXEC);
    assert_true(fd >= 0);
    return fd;
}

/* /proc/sys/net shows the namespace of who reads it, so it needs no mount of its own. */
static int setup(void **state)
{
    char line[128];
    (void)state;
    peer_fd = new_namespace();
    node_fd = new_namespace();
    ip("link add vnode address 02:00:00:00:00:01 type veth peer name vpeer address "
       "02:00:00:00:00:02");
    (void)snprintf(line, sizeof(line), "link set vpeer netns /proc/%d/fd/%d", getpid(), peer_fd);
    ip(line);
    ip("link set lo up");
    ip("link set vnode up");
    enter(peer_fd);
    ip("link set vpeer up");
    ip("addr add 192.0.2.2/24 dev vpeer");
    ip("addr add 2001:db8::2/64 dev vpeer nodad");
    ip("neigh replace 192.0.2.10 lladdr " STALE_MAC " dev vpeer nud reachable");
    ip("neigh replace 2001:db8::10 lladdr " STALE_MAC " dev vpeer nud reachable");
    enter(node_fd);
    ip("addr add 192.0.2.1/24 dev vnode");
    ip("addr add 2001:db8::1/64 dev vnode nodad");
    return 0;
}

static int teardown(void **state)
{
    (void)state;
    (void)close(node_fd);
    (void)close(peer_fd);
    return 0;
}

#endif
