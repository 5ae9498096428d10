/* A deterministic simulation of three proposers and three acceptors, which classifies a mutant without the harness.
 * It replaces the system calls of paxos.c, and prints how many trials showed each class of ../README.md.
 */
#define _DEFAULT_SOURCE
/* The headers must precede the macros below. */
#include <arpa/inet.h>
#include <fcntl.h>
#include <poll.h>
#include <setjmp.h>
#include <signal.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/socket.h>
#include <time.h>
#include <unistd.h>

static int64_t time_ms;
static char (*slots)[32]; /* The state file of the running node. */
static void transmit(int fd, const void *data, size_t size, const struct sockaddr *to);
static ssize_t take_input(void *data, struct sockaddr *from);
static void crash(int cause);

#define main paxos_main
#define exit crash
#define printf(...) (void)0
#define open(...) 0
#define openat(...) 0
#define close(fd) (void)0
#define fsync(fd) 0
#define fdatasync(fd) 0
#define pread(fd, data, size, at) (memcpy(data, slots[(at) / SLOT_SIZE], size), (ssize_t)(size))
#define pwrite(fd, data, size, at) (memcpy(slots[(at) / SLOT_SIZE], data, size), size)
#define clock_gettime(clock, now) (*(now) = (struct timespec){time_ms / 1000, time_ms % 1000 * 1000000})
#define sendto(fd, data, size, flags, to, to_size) transmit(fd, data, size, to)
#define recvfrom(fd, data, size, flags, from, from_size) ((void)(from_size), take_input(data, from))
#undef _DEFAULT_SOURCE
#include "paxos.c"
#undef main
#undef printf

/* The acceptors are the nodes below PER_ROLE. The port of a node is its position. */
enum { PER_ROLE = 3, NODES = 2 * PER_ROLE, PACKETS_MAX = 256, FAIR_MS = 60000, RETRY_MS = 1000 };
enum { EVENT_BUDGET = 1000000 }; /* No trial begins after this many events. */

#define VARIABLES(X) X(state) X(clients) X(client_count) X(next_ballot_at) X(attempt) X(votes) X(decision)
#define DECLARE(name) char name[sizeof name];
#define SWAP_IN(name) memcpy(&name, nodes[running].memory.name, sizeof name);
#define SWAP_OUT(name) memcpy(nodes[running].memory.name, &name, sizeof name);

static struct node {
    struct { VARIABLES(DECLARE) } memory;
    char slots[2][32];
    int64_t timer_ms;
    bool is_silent;
} nodes[NODES];
static struct packet { int from, to; int64_t arrival_ms; size_t size; char data[32]; } packets[PACKETS_MAX], input;
static int running, packet_count, events, loss_percent[NODES][NODES], copy_percent, delay_max_ms;
static uint32_t last_proposal, chosen;
static bool is_unsafe, is_served;
static sigjmp_buf after_crash;

static void crash(int cause) {
    (void)cause;
    siglongjmp(after_crash, 1);
}

static void transmit(int fd, const void *data, size_t size, const struct sockaddr *address) {
    uint32_t value;
    if (fd == client_socket) {
        if (sscanf(data, "chosen %u", &value) != 1) return;
        is_unsafe |= value < 1 || value > last_proposal || (chosen && value != chosen);
        chosen = value;
        is_served = true;
        return;
    }
    int to = ((const struct sockaddr_in *)address)->sin_port;
    do {
        if (rand() % 100 < loss_percent[running][to] || packet_count == PACKETS_MAX) return;
        int delay_ms = 1 + rand() % (rand() % 3 ? 5 : delay_max_ms);
        packets[packet_count] = (struct packet){running, to, time_ms + delay_ms, size, {0}};
        memcpy(packets[packet_count++].data, data, size);
    } while (rand() % 100 < copy_percent);
}

static ssize_t take_input(void *data, struct sockaddr *from) {
    ((struct sockaddr_in *)from)->sin_port = input.from;
    memcpy(data, input.data, input.size);
    return input.size;
}

static void begin_event(int node) {
    events++;
    running = node;
    id = node % PER_ROLE + 1;
    slots = nodes[node].slots;
    for (int i = 0; i < PER_ROLE; i++) peers[i].sin_port = node < PER_ROLE ? PER_ROLE + i : i;
    VARIABLES(SWAP_IN)
}

static void finish_event(void) {
    int left = run_timers();
    nodes[running].timer_ms = left < 0 ? INT64_MAX : time_ms + (left ? left : 1);
    VARIABLES(SWAP_OUT)
}

static void restart(int node) {
    memset(&nodes[node].memory, 0, sizeof nodes[node].memory);
    begin_event(node);
    load("");
    finish_event();
}

static void propose(int node) {
    begin_event(node);
    input.size = sprintf(input.data, "propose %u", ++last_proposal);
    receive_request();
    finish_event();
}

static void deliver(int packet) {
    input = packets[packet];
    packets[packet] = packets[--packet_count];
    if (nodes[input.from].is_silent || nodes[input.to].is_silent) return;
    begin_event(input.to);
    struct message m;
    struct sockaddr_in from;
    if (receive_message(&m, &from)) {
        if (running < PER_ROLE) acceptor_receive(m, &from);
        else proposer_receive(m);
    }
    finish_event();
}

static void pass(int duration_ms) {
    for (int64_t end = time_ms + duration_ms; time_ms < end;) {
        int64_t next = end;
        int node = -1, packet = -1;
        for (int i = 0; i < NODES; i++)
            if (!nodes[i].is_silent && nodes[i].timer_ms < next) next = nodes[node = i].timer_ms;
        for (int i = 0; i < packet_count; i++)
            if (packets[i].arrival_ms < next) next = packets[packet = i].arrival_ms;
        if (next > time_ms) time_ms = next;
        if (packet >= 0) {
            deliver(packet);
        } else if (node >= 0) {
            begin_event(node);
            finish_event();
        }
    }
}

/* Draws faults and proposals, and runs with them for a moment. */
static void disturb(void) {
    copy_percent = rand() % 2 * 25;
    delay_max_ms = rand() % 2 ? 30 : 500;
    for (int node = 0; node < NODES; node++) {
        for (int to = 0; to < NODES; to++) loss_percent[node][to] = (int[]){0, 0, 40, 100}[rand() % 4];
        if (rand() % 6 == 0) restart(node);
        if (node >= PER_ROLE && rand() % 2) propose(node);
    }
    pass(1 + rand() % (rand() % 2 ? 15 : 300));
}

/* Says whether one proposer gets a decision from a bare majority within the fair period. */
static bool serves(int proposer, int silent_acceptor) {
    memset(loss_percent, 0, sizeof loss_percent);
    copy_percent = 0;
    delay_max_ms = 5;
    for (int node = 0; node < NODES; node++)
        nodes[node].is_silent = node < PER_ROLE ? node == silent_acceptor : node != proposer;
    /* A proposer that remembers the decision asks no acceptor. */
    if (*nodes[proposer].memory.decision) {
        propose(proposer);
        restart(proposer);
    }
    is_served = false;
    for (int ms = 0; ms < FAIR_MS && !is_served; ms += RETRY_MS) {
        propose(proposer);
        pass(RETRY_MS);
    }
    return is_served;
}

/* Returns whether every bare majority has served. */
static bool run_trial(void) {
    memset(nodes, 0, sizeof nodes);
    packet_count = last_proposal = chosen = is_unsafe = 0;
    for (int node = 0; node < NODES; node++) restart(node);
    for (int left = rand() % 12; left > 0; left--) disturb();
    for (int i = 0, first = rand() % PER_ROLE; i < PER_ROLE; i++)
        if (!serves(PER_ROLE + rand() % PER_ROLE, (first + i) % PER_ROLE)) return false;
    return true;
}

int main(void) {
    static int trials, crashes, stalls, unsafe;
    bug = "none";
    peer_count = PER_ROLE;
    signal(SIGSEGV, crash);
    signal(SIGFPE, crash);
    for (; events < EVENT_BUDGET; trials++) {
        if (sigsetjmp(after_crash, 1)) crashes++;
        else stalls += !run_trial();
        unsafe += is_unsafe;
    }
    printf("{\"trials\":%d,\"crash\":%d,\"stall\":%d,\"unsafe\":%d}\n", trials, crashes, stalls, unsafe);
}
