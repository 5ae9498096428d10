/* Single-decree Paxos. Each node is proposer, acceptor and learner. ../README.md says how to write code that can be mutated. */
#include "protocol.h"

enum {
    VOTES_TO_ALL = 1,   /* Every node counts the votes. */
    ANNOUNCES = 2,      /* The proposer sends the decision to all nodes. */
    TELLS_DECISION = 4, /* A node that knows the decision responds to each request with the decision. */
    RETRANSMITS = 8,    /* At its first timeout, a phase repeats its requests. */
    BACKS_OFF = 16,     /* A rejection ends a ballot. Otherwise only a timeout does. */
    UNASKED = 32,       /* Each node proposes its own value on a timer, and clients only wait for the decision. */
    OVERLAPS = 64,      /* Each call begins a ballot, even if another call is open. */
    TICKS = 128,        /* The requests of a phase leave at the next tick. */
};

static const struct style STYLES[] = {
    {"datagrams", 3, DATAGRAMS, false, RETRANSMITS | BACKS_OFF},
    {"queues", 3, QUEUES, true, VOTES_TO_ALL | BACKS_OFF},
    {"connections", 3, CONNECTIONS, true, VOTES_TO_ALL | ANNOUNCES | TELLS_DECISION},
    {"blocking", 3, BLOCKING, true, ANNOUNCES},
    {"five", 5, DATAGRAMS, true, VOTES_TO_ALL | RETRANSMITS},
    {"timers", 3, DATAGRAMS, false, UNASKED | ANNOUNCES},
    {"overlapping", 3, CONNECTIONS, true, OVERLAPS | BACKS_OFF},
    {"ticks", 3, DATAGRAMS, true, TICKS | BACKS_OFF},
    {"probes", 3, QUEUES, true, PROBES | VOTES_TO_ALL | BACKS_OFF},
    {"asserts", 3, DATAGRAMS, true, ASSERTS | VOTES_TO_ALL | ANNOUNCES | RETRANSMITS | BACKS_OFF},
    {0},
};

enum { IS_DECREE = true, CLIENTS_MAX = 64, TICK_MS = 20, OWN_VALUES = 900 };
enum { IDLE, PREPARING, ACCEPTING, DECIDED };
static const char *const ROLES[] = {"idle", "preparing", "accepting", "decided", NULL};
enum { PREPARE = FIRST_TYPE, PROMISE, ACCEPT, ACCEPTED, REJECT, DECIDE };
static const char *const KINDS[] = {COMMON_KINDS, "PREPARE", "PROMISE", "ACCEPT", "ACCEPTED", "REJECT", "DECIDE", NULL};

/* `other` is the ballot of the last vote in a PROMISE, and the promised ballot in a REJECT. */
struct message { HEADER, ballot, other, value; };

static struct disk {
    int round;    /* Reset: restart */
    int promised; /* Reset: race */
    int voted;    /* Reset: minority-vote */
    int value;    /* Reset: handover */
} *disk;

static struct memory {
    int role;        /* Reset: late-promises */
    int promised_by; /* Reset: starvation */
    int promises;    /* Reset: split-promises */
    int highest;     /* Reset: minority-vote */
    int voted_by;    /* Reset: split-votes */
    int counted;     /* Reset: split-votes */
    int ballot, wish, value, votes, has_repeated, decision, awaits_tick;
    int client_count, clients[CLIENTS_MAX];
} *memory;

static size_t disk_size(const struct disk *of) { return sizeof *of; }

static void broadcast(const struct message *m) { EACH_NODE(node) send_to(node, m); }

static void flush_requests(void) {
    memory->awaits_tick = false;
    if (has(TICKS) && memory->role == IDLE) return set_timer(TICK_MS, TICK_MS);
    if (memory->role == PREPARING) broadcast(MESSAGE(PREPARE, .ballot = memory->ballot));
    else broadcast(MESSAGE(ACCEPT, .ballot = memory->ballot, .value = memory->value));
    set_timer(500, 700);
}

static void send_requests(void) {
    if (!has(TICKS)) return flush_requests();
    memory->awaits_tick = true;
    set_timer(TICK_MS, TICK_MS);
}

/* Rule: race */

static void on_prepare(const struct message *m) {
    disk->promised = m->ballot;
    save();
    reply(MESSAGE(PROMISE, .ballot = m->ballot, .other = disk->voted, .value = disk->value));
}

static void on_accept(const struct message *m) {
    if (!m->value || m->ballot < disk->voted || (m->ballot == disk->voted && m->value != disk->value)) break_invariant();
    /* Rule: unpromised-vote */
    disk->promised = m->ballot;
    /* Rule: minority-vote */
    disk->voted = m->ballot;
    /* Rule: handover */
    disk->value = m->value;
    /* Rule: stored-ballot */
    save();
    /* Rule: split-votes */
    reply(MESSAGE(ACCEPTED, .ballot = m->ballot, .value = m->value));
    EACH_NODE(node) {
        if (has(VOTES_TO_ALL) && node != m->from)
            send_to(node, MESSAGE(ACCEPTED, .ballot = m->ballot, .value = m->value));
    }
}

/* Rule: race */

static void on_request(const struct message *m) {
    if (has(TELLS_DECISION) && memory->role == DECIDED) {
        reply(MESSAGE(DECIDE, .value = memory->decision));
        return;
    }
    if (m->ballot < disk->promised) {
        reply(MESSAGE(REJECT, .ballot = m->ballot, .other = disk->promised));
        return;
    }
    return m->type == PREPARE ? on_prepare(m) : on_accept(m);
}

/* Rule: split-promises */

static void begin_ballot(void) {
    disk->round++;
    /* Rule: restart */
    save();
    /* Rule: split-promises */
    memory->role = PREPARING;
    memory->ballot = disk->round * 10;
    /* Rule: race */
    memory->ballot += self;
    /* Rule: split-promises */
    memory->value = memory->wish;
    memory->highest = 0;
    memory->promised_by = 0;
    memory->promises = 0;
    memory->has_repeated = false;
    send_requests();
}

/* Rule: late-promises */

static void on_promise(const struct message *m) {
    if (memory->role != PREPARING || m->ballot != memory->ballot || memory->promised_by & 1 << m->from)
        return;
    /* Rule: starvation */
    memory->promised_by |= 1 << m->from;
    memory->promises++;
    /* Rule: minority-vote */
    if (m->value && m->other > memory->highest) {
        memory->highest = m->other;
        memory->value = m->value;
    }
    /* Rule: handover */
    if (memory->promises >= majority()) {
        /* Rule: late-promises */
        memory->role = ACCEPTING;
        memory->has_repeated = false;
        send_requests();
    }
}

/* Rule: race */

static void on_reject(const struct message *m) {
    disk->round = max(disk->round, m->other / 10);
    if (has(BACKS_OFF) && m->ballot == memory->ballot && memory->role != DECIDED) {
        memory->role = IDLE;
        set_timer(10, 60);
    }
}

/* Rule: split-votes */

static void learn(int value) {
    if (memory->decision && memory->decision != value) break_invariant();
    memory->role = DECIDED;
    memory->decision = value;
    while (memory->client_count) respond(memory->clients[--memory->client_count], memory->decision);
}

/* A learner counts only the votes of the highest ballot that it has seen. */
static void on_accepted(const struct message *m) {
    if (memory->role == DECIDED || m->ballot < memory->counted)
        return;
    if (m->ballot > memory->counted) {
        memory->counted = m->ballot;
        memory->voted_by = 0;
        memory->votes = 0;
    }
    if (memory->voted_by & 1 << m->from)
        return;
    memory->voted_by |= 1 << m->from;
    memory->votes++;
    if (memory->votes >= majority()) {
        learn(m->value);
        if (has(ANNOUNCES) && m->ballot == memory->ballot)
            broadcast(MESSAGE(DECIDE, .value = m->value));
    }
}

static void on_message(const struct message *m) {
    switch (m->type) {
    case PROMISE: return on_promise(m);
    case ACCEPTED: return on_accepted(m);
    case REJECT: return on_reject(m);
    case DECIDE: return learn(m->value);
    default: return on_request(m);
    }
}

/* Rule: split-promises */

/* A call without a value reads what this node has learned. */
static void on_client(int id, int key, int value) {
    if (memory->decision || !value) return respond(id, memory->decision);
    if (memory->client_count == CLIENTS_MAX) return respond(id, REFUSED);
    memory->clients[memory->client_count++] = id;
    if (has(UNASKED)) return;
    memory->wish = value;
    if (has(OVERLAPS) && memory->role != IDLE) return begin_ballot();
    if (memory->role == IDLE)
        begin_ballot();
}

static void on_timer(void) {
    if (has(UNASKED) ? memory->decision : !memory->client_count) return;
    if (memory->awaits_tick) return flush_requests();
    if (has(RETRANSMITS) && memory->role != IDLE && !memory->has_repeated) {
        memory->has_repeated = true;
        send_requests();
    } else {
        begin_ballot();
    }
}

static void on_start(void) {
    if (has(UNASKED)) memory->wish = OWN_VALUES + self, set_timer(100, 300);
    memory->role = IDLE;
}
