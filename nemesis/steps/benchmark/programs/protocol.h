/* The interface between a protocol and its node. A protocol is a state machine without I/O. */
#include <stdbool.h>
#include <stddef.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

/* Nodes are numbered from 1, and 0 stands for no node. */
enum { NODES_MAX = 5 };

enum transport {
    DATAGRAMS,
    QUEUES,      /* One TCP connection to each peer. */
    CONNECTIONS, /* One TCP connection for each message. */
    BLOCKING,    /* A node calls one peer after another, and waits for each response or its timeout. */
};

struct style {
    const char *name;
    int nodes;
    enum transport transport;
    /* Without a thread, an overdue timer fires after the next input. */
    int has_timer_thread;
    int features;
};

/* The features that every protocol can have. Lower bits belong to the protocol. */
enum {
    PROBES = 1 << 8,  /* All nodes check each other's health, which has no effect. */
    ASSERTS = 1 << 9, /* A node aborts if an invariant is broken. */
};

/* The kinds of input that every protocol has. DONE is the empty response to a blocking call. */
enum { START, TIMER, CLIENT, DONE, PING, PONG, FIRST_TYPE };
#define COMMON_KINDS "START", "TIMER", "CLIENT", "DONE", "PING", "PONG"

/* The first fields of a message. `call` identifies a blocking call, and is not sent. */
#define HEADER int call, type, from

/* A response to a client is a value, or one of these. */
enum { NOTHING = 0, REFUSED = -1, UNKNOWN = -2 };

static const struct style *style;
static int self;
#define EACH_NODE(node) for (int node = 1; node <= style->nodes; node++)
#define EACH_PEER(peer) EACH_NODE(peer) if (peer != self)
#define MESSAGE(...) &(struct message){.type = __VA_ARGS__}

struct message;
static void send_to(int peer, const struct message *message);
static void reply(const struct message *message);
static void respond(int client, int response);
/* Stores the protocol's `struct disk` before any output of the current input. */
static void save(void);
/* Sets the node's only timer to a random duration. */
static void set_timer(int least_ms, int most_ms);
/* Whether the current input is the timer. */
static bool is_timer(void);
/* Aborts the node at the end of its input, if the style asserts. */
static void break_invariant(void);
/* Whether the mutation with this number is in force. Only generated code calls this. */
static bool is_mutated(int mutation);

static bool has(int feature) { return style->features & feature; }
static int majority(void) { return style->nodes / 2 + 1; }
static int min(int a, int b) { return a < b ? a : b; }
static int max(int a, int b) { return a > b ? a : b; }
