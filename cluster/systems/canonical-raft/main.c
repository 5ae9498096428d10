/* A key-value service on Canonical's raft library, with the library's libuv backend for disk and network.
 *
 * This file reads the options, starts the library and routes requests. Each option is NAME=VALUE, and
 * canonical-raft.toml lists them all.
 */
#include "aio.h"
#include "members.h"
#include "store.h"
#include "trace.h"
#include "version.h"
#include <raft/uv.h>
#include <stdlib.h>
#include <string.h>

enum { RAFT_PORT = 7000, HTTP_PORT = 8080 };
/* The library allocates several segments at each start, which is slow with the default of 8 MiB. */
enum { SEGMENT_BYTES = 32 * 1024 };

static char **arguments;
static struct raft raft;
static struct raft_io io;

/* The last occurrence of an option counts. */
static char *option(const char *name) {
    size_t length = strlen(name);
    char *value = NULL;
    for (char **argument = arguments; *argument; argument++)
        if (strncmp(*argument, name, length) == 0 && (*argument)[length] == '=') value = *argument + length + 1;
    if (value) return value;
    fprintf(stderr, "error: the option %s=VALUE is missing\n", name);
    exit(2);
}

static bool is_enabled(const char *name) {
    return strcmp(option(name), "true") == 0;
}

static void check(int error, const char *function) {
    if (!error) return;
    const char *detail = *raft.errmsg ? raft.errmsg : io.errmsg;
    fprintf(stderr, "error: %s: %s: %s\n", function, error < 0 ? uv_strerror(error) : raft_strerror(error), detail);
    exit(1);
}

static void initialize(uv_loop_t *loop) {
    static struct raft_uv_transport transport;
    static char address[64];
#ifdef RAFT_VERSION_NUMBER /* Both the macro and the field are new in 0.17. */
    transport.version = 1;
#endif
    snprintf(address, sizeof address, "%s:%d", option("ip"), RAFT_PORT);
    check(raft_uv_tcp_init(&transport, loop), "raft_uv_tcp_init");
    check(raft_uv_init(&io, loop, option("data"), &transport), "raft_uv_init");
    raft_uv_set_segment_size(&io, SEGMENT_BYTES);
    store_fsm.data = &raft;
    check(raft_init(&raft, &io, &store_fsm, atoi(option("id")), address), "raft_init");
}

static void configure(void) {
    raft_set_heartbeat_timeout(&raft, atoi(option("heartbeat_ms")));
    raft_uv_set_connect_retry_delay(&io, atoi(option("heartbeat_ms")));
    raft_set_pre_vote(&raft, is_enabled("pre_vote"));
    raft_set_snapshot_threshold(&raft, atoi(option("snapshot_entries")));
    raft_set_snapshot_trailing(&raft, atoi(option("trailing_entries")));
    raft_set_install_snapshot_timeout(&raft, atoi(option("snapshot_timeout_ms")));
#if RAFT_VERSION_MINOR >= 22
    /* The library measures free space in allocated segments, and would take the small segments for a full disk. */
    raft_set_capacity_threshold(&raft, 0);
    /* The default seed comes from the wall clock, so a replay would have other election timeouts. */
    unsigned seed;
    check(uv_random(NULL, NULL, &seed, sizeof seed, 0, NULL), "uv_random");
    raft_seed(&raft, seed);
#endif
    aio_delay_ms = atoi(option("write_delay_ms"));
}

/* Stores the first configuration, unless the node has data. `peers` is ID=IP:PORT,ID=IP:PORT,... */
static void bootstrap(char *peers) {
    struct raft_configuration configuration;
    raft_configuration_init(&configuration);
    for (char *peer; (peer = strsep(&peers, ","));) {
        raft_id id = atoi(strsep(&peer, "="));
        check(peer ? raft_configuration_add(&configuration, id, peer, RAFT_VOTER) : RAFT_INVALID, "peers");
    }
    int error = raft_bootstrap(&raft, &configuration);
    if (error != RAFT_CANTBOOTSTRAP) check(error, "raft_bootstrap");
    raft_configuration_close(&configuration);
}

static void route(struct http_request *request) {
    if (http_has_path(request, "/members")) members_list(&raft, request);
    else if (http_has_path(request, "/read")) store_submit(&raft, request, READ);
    else if (http_has_path(request, "/write")) store_submit(&raft, request, WRITE);
    else if (http_has_path(request, "/cas")) store_submit(&raft, request, CAS);
    else if (http_has_path(request, "/add")) members_add(&raft, request);
    else if (http_has_path(request, "/remove")) members_remove(&raft, request);
    else if (http_has_path(request, "/transfer")) members_transfer(&raft, request);
    else http_error(request, 404, "no such path");
}

static void print_leadership(void) {
    static raft_term printed_term;
    if (raft_state(&raft) != RAFT_LEADER || raft.current_term == printed_term) return;
    printed_term = raft.current_term;
    fprintf(stderr, "leader in term %llu\n", printed_term);
}

/* After a fatal error, the library ignores all input. The process then exits, so that it can be restarted. */
static void before_poll(uv_prepare_t *handle) {
    int state = raft_state(&raft);
    if (state != RAFT_FOLLOWER && state != RAFT_CANDIDATE && state != RAFT_LEADER) {
        fprintf(stderr, "error: the library has shut down\n");
        exit(1);
    }
    print_leadership();
    members_promote(&raft);
}

int main(int argc, char **argv) {
    if (argc == 2 && strcmp(argv[1], "--version") == 0) return print_version();
    uv_loop_t *loop = uv_default_loop();
    uv_prepare_t prepare;
    arguments = argv + 1;
    signal(SIGPIPE, SIG_IGN);
    initialize(loop);
    configure();
    trace_messages(&io);
    if (!is_enabled("join")) bootstrap(option("peers"));
    check(raft_start(&raft), "raft_start");
    check(http_listen(loop, option("ip"), HTTP_PORT, route), "http_listen");
    uv_prepare_init(loop, &prepare);
    uv_prepare_start(&prepare, before_poll);
    fprintf(stderr, "listening\n");
    return uv_run(loop, UV_RUN_DEFAULT);
}
