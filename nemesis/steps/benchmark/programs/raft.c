/* A key-value store on Raft. ../README.md says how to write code that can be mutated. */
#include "protocol.h"

enum {
    READ_INDEX = 1,       /* Heartbeats confirm a read, and a new leader appends an empty entry. */
    EMPTY_HEARTBEATS = 2, /* A heartbeat has no entries. */
    PIPELINE = 4,         /* The leader sends an entry once, unless the follower rejects a request. */
    KEEPS_CLIENTS = 8,    /* A deposed leader responds when it applies the index of a call. */
    JOINS = 16,           /* Node 1 founds the cluster. Another node campaigns only once it has heard a leader. */
    TICKS = 32,           /* A candidate counts its votes at its timeout, and a leader sends new entries with its heartbeat. */
    COMPACTS = 64,        /* A snapshot replaces the applied entries. */
};

static const struct style STYLES[] = {
    {"datagrams", 3, DATAGRAMS, false, 0},
    {"queues", 3, QUEUES, true, READ_INDEX | EMPTY_HEARTBEATS | PIPELINE | KEEPS_CLIENTS},
    {"connections", 3, CONNECTIONS, true, EMPTY_HEARTBEATS | KEEPS_CLIENTS},
    {"blocking", 3, BLOCKING, true, 0},
    {"five", 5, DATAGRAMS, true, READ_INDEX},
    {"joining", 3, CONNECTIONS, true, JOINS},
    {"ticks", 3, DATAGRAMS, true, TICKS},
    {"compaction", 3, DATAGRAMS, true, COMPACTS},
    {"probes", 3, QUEUES, true, PROBES},
    {"asserts", 3, DATAGRAMS, true, ASSERTS},
    {0},
};

enum { IS_DECREE = false, LOG_MAX = 4096, BATCH = 4, CLIENTS_MAX = 128, KEYS = 128, SNAPSHOT_ENTRIES = 5 };
enum { FOLLOWER, CANDIDATE, LEADER };
static const char *const ROLES[] = {"follower", "candidate", "leader", NULL};
enum { REQUEST_VOTE = FIRST_TYPE, VOTE, APPEND, HEARTBEAT, APPENDED, SNAPSHOT };
static const char *const KINDS[] = {COMMON_KINDS, "REQUEST_VOTE", "VOTE", "APPEND", "HEARTBEAT", "APPENDED", "SNAPSHOT", NULL};

/* A read and an empty entry have no value. */
struct entry { int term, key, value; };
struct message {
    HEADER, term, ok, index, log_term, commit, round, count;
    union { short snapshot[KEYS]; struct entry entries[BATCH]; };
};
/* A call waits for its index, or else for its round of heartbeats. */
struct client { int id, key, index, term, round; };

static struct disk {
    int term;      /* Reset: forgotten-vote */
    int voted_for; /* Reset: tie */
    int last;      /* Reset: shorter-request */
    int has_joined, compacted;
    short snapshot[KEYS];
    struct entry log[LOG_MAX + BATCH];
} *disk;

static struct memory {
    int role;   /* Reset: deposed-leader */
    int commit; /* Reset: overwritten */
    int round;  /* Reset: deposed-leader */
    int votes, won_term, client_count;
    int next[NODES_MAX + 1], match[NODES_MAX + 1], confirmed[NODES_MAX + 1];
    int values[KEYS];
    struct client clients[CLIENTS_MAX];
} *memory;

static size_t disk_size(const struct disk *of) { return offsetof(struct disk, log[of->last + 1]); }

/* These functions tolerate any index, so that a mutant gives wrong answers instead of crashing. */

static struct entry entry_at(int index) {
    return index >= max(1, disk->compacted) && index <= disk->last ? disk->log[index] : (struct entry){0};
}

static int term_at(int index) { return entry_at(index).term; }

static void truncate_after(int index) {
    if (index < memory->commit) break_invariant();
    disk->last = max(0, min(disk->last, index));
}

static void append(struct entry entry) {
    if (disk->last < LOG_MAX) disk->log[++disk->last] = entry;
}

/* The number of nodes that have reached a number, including this node. */
static int reached(const int *numbers, int number) {
    int count = 1;
    EACH_PEER(peer) count += numbers[peer] >= number;
    return count;
}

#define EACH_CLIENT(client) for (struct client *client = memory->clients + memory->client_count; client-- > memory->clients;)

static void finish(struct client *client, int response) {
    respond(client->id, response);
    *client = memory->clients[--memory->client_count];
}

static void send_entries(int peer, int type, int previous, int count) {
    struct message m = {.type = type, .term = disk->term, .index = previous, .log_term = term_at(previous),
                        .commit = memory->commit, .round = memory->round, .count = max(0, min(count, BATCH))};
    for (int i = 0; i < m.count; i++) m.entries[i] = entry_at(previous + 1 + i);
    send_to(peer, &m);
}

static void compact(void) {
    disk->compacted = memory->commit;
    for (int key = 0; key < KEYS; key++) disk->snapshot[key] = memory->values[key];
    save();
}

static void load_snapshot(const short *snapshot, int index) {
    for (int key = 0; key < KEYS; key++) memory->values[key] = snapshot[key];
    memory->commit = index;
}

static void send_snapshot(int peer) {
    struct message m = {.type = SNAPSHOT, .term = disk->term, .index = disk->compacted, .log_term = term_at(disk->compacted)};
    memcpy(m.snapshot, disk->snapshot, sizeof m.snapshot);
    send_to(peer, &m);
}

/* Handles a snapshot, or a request that begins within this node's snapshot. */
static void on_compacted(const struct message *m) {
    if (m->type == SNAPSHOT && m->index > memory->commit) {
        if (term_at(m->index) != m->log_term) disk->log[disk->last = m->index] = (struct entry){.term = m->log_term};
        load_snapshot(m->snapshot, m->index);
        compact();
    }
    reply(MESSAGE(APPENDED, .term = disk->term, .ok = true, .index = memory->commit));
}

/* Rule: overwritten */

static void apply(int index) {
    struct entry entry = entry_at(index);
    if (entry.value)
        memory->values[entry.key % KEYS] = entry.value;
    EACH_CLIENT(client) {
        bool is_own = client->term == entry.term;
        if (client->index == index)
            finish(client, is_own ? memory->values[client->key % KEYS] : UNKNOWN);
    }
}

static void commit_up_to(int index) {
    for (int next = memory->commit + 1; next <= min(index, disk->last); next++) apply(memory->commit = next);
    if (has(COMPACTS) && memory->commit >= disk->compacted + SNAPSHOT_ENTRIES) compact();
}

static void replicate(int peer, int type) {
    int previous = memory->next[peer] - 1;
    if (previous < 0 || previous > disk->last) break_invariant();
    if (disk->compacted && previous < disk->compacted) return send_snapshot(peer);
    int count = type == HEARTBEAT && has(EMPTY_HEARTBEATS) ? 0 : min(BATCH, disk->last - previous);
    send_entries(peer, type, previous, count);
    if (has(PIPELINE))
        memory->next[peer] += count;
}

static void replicate_all(int type) {
    if (has(TICKS) && !is_timer()) return;
    EACH_PEER(peer) replicate(peer, type);
    set_timer(50, 50);
}

/* Rule: deposed-leader */

static void serve_reads(void) {
    EACH_CLIENT(client) {
        bool is_confirmed = reached(memory->confirmed, client->round) >= majority();
        if (!client->index && is_confirmed && term_at(memory->commit) == disk->term)
            finish(client, memory->values[client->key % KEYS]);
    }
}

static void become_follower(void) {
    if (memory->role == LEADER)
        set_timer(300, 600);
    /* Rule: late-votes */
    memory->role = FOLLOWER;
    /* Rule: overwritten */
    EACH_CLIENT(client) {
        if (!has(KEEPS_CLIENTS) || !client->index)
            finish(client, UNKNOWN);
    }
}

/* Rule: tie */

static void become_candidate(void) {
    memory->role = CANDIDATE;
    disk->term++;
    disk->voted_for = self;
    /* Rule: late-votes */
    memory->votes = 0;
    /* Rule: interrupted-campaign */
    save();
    set_timer(300, 600);
    EACH_PEER(peer) send_to(peer, MESSAGE(REQUEST_VOTE, .term = disk->term, .index = disk->last, .log_term = term_at(disk->last)));
}

/* Rule: comeback */

static void become_leader(void) {
    if (has(TICKS) && !is_timer()) return (void)(memory->won_term = disk->term);
    memory->role = LEADER;
    EACH_PEER(peer) {
        memory->next[peer] = disk->last + 1;
        memory->match[peer] = 0;
        memory->confirmed[peer] = 0;
    }
    /* Rule: forgotten-write */
    if (has(READ_INDEX)) {
        append((struct entry){.term = disk->term});
        save();
    }
    replicate_all(APPEND);
}

/* Rule: longer-log */

static void on_request_vote(const struct message *m) {
    bool is_newer = m->log_term > term_at(disk->last);
    bool is_as_new = m->log_term == term_at(disk->last);
    /* Rule: straggler */
    bool is_as_long = is_as_new && m->index >= disk->last;
    bool is_complete = is_newer || is_as_long;
    /* Rule: tie */
    bool is_free = !disk->voted_for || disk->voted_for == m->from;
    bool ok = m->term == disk->term && is_free && is_complete;
    if (ok) {
        disk->voted_for = m->from;
        /* Rule: tie-with-restart */
        save();
        set_timer(300, 600);
    }
    reply(MESSAGE(VOTE, .term = disk->term, .ok = ok));
}

/* Rule: late-votes */

static void on_vote(const struct message *m) {
    if (memory->role != CANDIDATE || m->term != disk->term || !m->ok)
        return;
    memory->votes |= 1 << m->from;
    if (1 + __builtin_popcount(memory->votes) >= majority())
        become_leader();
}

/* Rule: disorder */

static void on_append(const struct message *m) {
    bool is_current = m->term == disk->term;
    if (is_current && memory->role == LEADER) break_invariant();
    if (has(JOINS) && !disk->has_joined) disk->has_joined = true, save();
    if (is_current) {
        become_follower();
        set_timer(300, 600);
    }
    if (has(COMPACTS) && is_current && (m->type == SNAPSHOT || m->index < disk->compacted)) return on_compacted(m);
    /* Rule: overwritten */
    bool fits = m->index <= disk->last && term_at(m->index) == m->log_term;
    if (!is_current || !fits) {
        int may_match = min(m->index - 1, disk->last);
        int round = is_current ? m->round : 0;
        reply(MESSAGE(APPENDED, .term = disk->term, .index = may_match, .round = round));
        return;
    }
    int known = 0;
    for (; known < m->count; known++) {
        int index = m->index + 1 + known;
        if (index > disk->last || term_at(index) != m->entries[known].term)
            break;
    }
    /* Rule: shorter-request */
    if (known < m->count) {
        /* Rule: overwritten */
        truncate_after(m->index + known);
        for (int i = known; i < m->count; i++)
            append(m->entries[i]);
        /* Rule: forgotten-write */
        save();
    }
    /* Rule: overwritten */
    int matched = min(m->index + m->count, disk->last);
    commit_up_to(min(m->commit, matched));
    reply(MESSAGE(APPENDED, .term = disk->term, .ok = true, .index = matched, .round = m->round));
}

/* Rule: figure-8 */

static void advance_commit(void) {
    for (int index = disk->last; index > memory->commit; index--) {
        if (reached(memory->match, index) >= majority() && term_at(index) == disk->term)
            commit_up_to(index);
    }
}

/* Rule: comeback */

static void on_appended(const struct message *m) {
    if (memory->role != LEADER || m->term != disk->term)
        return;
    /* Rule: deposed-leader */
    int round = min(m->round, memory->round);
    memory->confirmed[m->from] = max(memory->confirmed[m->from], round);
    /* Rule: overwritten */
    int before = memory->next[m->from];
    if (m->ok) {
        int index = min(m->index, disk->last);
        memory->match[m->from] = max(memory->match[m->from], index);
        advance_commit();
    } else {
        memory->next[m->from] = min(before, m->index + 1);
    }
    memory->next[m->from] = max(memory->next[m->from], memory->match[m->from] + 1);
    serve_reads();
    bool is_due = has(EMPTY_HEARTBEATS) || memory->next[m->from] != before;
    if (is_due && memory->next[m->from] <= disk->last)
        replicate(m->from, APPEND);
}

/* Rule: disorder */

static void on_message(const struct message *m) {
    if (m->term > disk->term) {
        disk->term = m->term;
        disk->voted_for = 0;
        /* Rule: forgotten-vote */
        save();
        /* Rule: late-votes */
        become_follower();
    }
    switch (m->type) {
    case REQUEST_VOTE: return on_request_vote(m);
    case VOTE: return on_vote(m);
    case APPENDED: return on_appended(m);
    default: return on_append(m);
    }
}

/* Rule: deposed-leader */

static void on_client(int id, int key, int value) {
    if (memory->client_count == CLIENTS_MAX || disk->last == LOG_MAX) return respond(id, REFUSED);
    if (memory->role != LEADER) {
        respond(id, REFUSED);
        return;
    }
    struct client *client = &memory->clients[memory->client_count++];
    *client = (struct client){.id = id, .key = key, .term = disk->term};
    if (has(READ_INDEX) && !value) {
        memory->round++;
        client->round = memory->round;
        replicate_all(HEARTBEAT);
    } else {
        /* Rule: forgotten-write */
        append((struct entry){disk->term, key, value});
        save();
        client->index = disk->last;
        replicate_all(APPEND);
    }
}

/* Rule: deposed-leader */

static void on_timer(void) {
    if (has(JOINS) && self != 1 && !disk->has_joined) return;
    if (has(TICKS) && memory->role == CANDIDATE && memory->won_term == disk->term) return become_leader();
    if (memory->role == LEADER)
        replicate_all(HEARTBEAT);
    else
        become_candidate();
}

static void on_start(void) {
    if (has(COMPACTS)) load_snapshot(disk->snapshot, disk->compacted);
    set_timer(300, 600);
}
