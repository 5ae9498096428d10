/* Proves that a mutant gives clients wrong answers, stalls or crashes, without the search and without the checker.
 *
 *     simulation STYLE MUTATION SCOPE EVENTS HARM    prints "harmful EVENTS", "obvious" or "unproven"
 *     simulation STYLES                              prints the scopes in which each mutation's code runs, in so many styles
 *
 * HARM is "answer", "stall" or "crash".
 *
 * A trial is a series of random phases, in each of which some links work. Messages are delayed, reordered and lost as far as
 * the transport allows, and nodes are paused and killed. Unlike the search, the simulation sees the roles of the nodes.
 */
#include <stdint.h>

#include "node.c"

enum { HELD_MAX = 12, CALLS_MAX = 4096, WRITES_MAX = 100, VALUES_MAX = 1000, CALM_TRIALS = 5 };
/* A stall lasts for this long, although clients call at this interval. An election timeout is at most 600 ms. */
enum { STALL_MS = 120000, CALL_INTERVAL_MS = 2000 };

/* The held messages of each link, oldest first. */
static struct link { int count; struct output held[HELD_MAX]; } network[NODES_MAX + 1][NODES_MAX + 1];
static struct { int key, value; bool must_see_value, has_ended; } calls[CALLS_MAX];
/* Each key gets one write, with the key as its value. */
static struct { bool is_seen, is_refused; } writes[VALUES_MAX];
static int call_count, write_count, successes, time_ms, last_seen;
static long events;
static bool is_wrong, has_crashed, has_stalled;
static struct link *working[NODES_MAX * NODES_MAX];
static int working_count;

static int draw(int count) {
    static uint64_t state = 1;
    state = state * 6364136223846793005u + 1442695040888963407u;
    return (state >> 32) * count >> 32;
}

static int any_node(void) { return 1 + draw(style->nodes); }

static void judge(int call, int response) {
    if (calls[call].has_ended) return;
    calls[call].has_ended = true;
    successes += response >= NOTHING;
    int value = calls[call].value, seen = !IS_DECREE && value && response >= NOTHING ? value : response;
    if (response == REFUSED && value) {
        writes[value].is_refused = true;
    } else if (seen == NOTHING) {
        is_wrong |= calls[call].must_see_value;
    } else if (seen > 0) {
        is_wrong |= writes[seen].is_refused || (IS_DECREE && last_seen && seen != last_seen);
        if (!writes[seen].is_seen) last_seen = seen;
        writes[seen].is_seen = true;
    }
}

static struct output take(struct link *link, int index) {
    struct output taken = link->held[index];
    memmove(link->held + index, link->held + index + 1, (--link->count - index) * sizeof taken);
    return taken;
}

static void collect(void) {
    events++, time_ms++;
    has_crashed |= has_aborted();
    for (struct output *output = outputs; output < outputs + output_count; output++) {
        if (!output->to) {
            judge(output->client, output->response);
            continue;
        }
        struct link *link = &network[self][output->to];
        /* TCP loses all that follows a lost message. */
        if (link->count == HELD_MAX) link->count = draw(HELD_MAX);
        link->held[link->count++] = *output;
    }
}

static void time_out(int id) {
    if (next_timer_ms(id) == NEVER) return;
    fire_timers(id, time_ms = max(time_ms, next_timer_ms(id)));
    collect();
}

static void after_input(int id) {
    collect();
    if (!style->has_timer_thread && next_timer_ms(id) <= time_ms) time_out(id);
}

/* Delivers a message on a working link: the newest, or any. Returns whether there was one. */
static bool deliver(bool is_newest) {
    struct link *ready[NODES_MAX * NODES_MAX];
    int count = 0;
    for (int i = 0; i < working_count; i++)
        if (working[i]->count) ready[count++] = working[i];
    if (!count) return false;
    struct link *link = ready[draw(count)];
    struct output sent = take(link, style->transport == QUEUES ? 0 : is_newest ? link->count - 1 : draw(link->count));
    receive_message(sent.to, time_ms, &sent);
    after_input(sent.to);
    return true;
}

static void call(int id, bool is_write) {
    if (call_count == CALLS_MAX || (is_write && write_count == WRITES_MAX)) return;
    int key = is_write ? ++write_count : draw(2) ? last_seen : write_count - draw(min(write_count, 6));
    calls[call_count] = (typeof(*calls)){key, is_write ? key : 0, !IS_DECREE && writes[key].is_seen, false};
    receive_request(id, time_ms, call_count++, key, is_write ? key : 0);
    after_input(id);
}

static void restart(int id) {
    if (style->transport != DATAGRAMS) EACH_NODE(from) network[from][id].count = 0;
    start_node(id, time_ms, draw(INT_MAX));
    /* Probes change no state, so a proof needs none. */
    nodes[id].probe_ms = NEVER;
    collect();
}

static void begin_trial(void) {
    EACH_NODE(from) EACH_NODE(to) network[from][to].count = 0;
    call_count = write_count = successes = time_ms = last_seen = 0;
    memset(writes, 0, sizeof writes);
    EACH_NODE(id) erase_disk(id), restart(id);
}

/* Whether the nodes serve clients correctly without any fault. */
static bool passes_calm_trial(void) {
    begin_trial();
    working_count = 0;
    EACH_NODE(from) EACH_NODE(to) working[working_count++] = &network[from][to];
    for (int turn = 0; turn < (has(TICKS) ? 24 : 8); turn++) {
        int first = 1;
        EACH_NODE(id) if (next_timer_ms(id) < next_timer_ms(first)) first = id;
        time_out(first);
        EACH_NODE(id) {
            for (int left = 500; deliver(false);)
                if (!left--) return false;
            call(id, turn % 2 == 0);
        }
    }
    return successes >= 6 && last_seen && !is_wrong && !has_crashed;
}

/* One node gets calls and timeouts, and works with some peers. */
static void run_phase(int crash_percent, int late_percent) {
    int id = any_node(), serving_role = position(ROLES, "leader");
    working_count = 0;
    for (int left = 1 + draw(style->nodes); left > 0; left--) {
        int peer = any_node();
        if (draw(8)) working[working_count++] = &network[id][peer];
        if (draw(4)) working[working_count++] = &network[peer][id];
    }
    if (draw(100) < crash_percent) restart(any_node());
    if (style->transport == QUEUES && draw(100) >= late_percent) network[id][any_node()].count = 0;
    for (int turns = 1 + draw(3); turns > 0; turns--) {
        if (IS_DECREE ? draw(2) : nodes[id].memory.role == serving_role || !draw(20)) {
            if (!draw(4)) time_out(id);
            else for (int left = IS_DECREE ? 1 : 1 + draw(2); left > 0; left--) call(id, IS_DECREE || draw(2));
        } else if (draw(4)) {
            time_out(id);
        }
        if (nodes[id].call && draw(2)) fail_call(id, time_ms, nodes[id].call), after_input(id);
        for (int left = draw(3 * style->nodes); left > 0 && deliver(draw(100) >= late_percent);) left--;
    }
}

static void run_trial(void) {
    begin_trial();
    int crash_percent = draw(3) * 12, late_percent = 5 + draw(3) * 30;
    for (int left = 5 + draw(IS_DECREE ? 25 : 50); left > 0 && !is_wrong; left--) run_phase(crash_percent, late_percent);
    if (IS_DECREE) EACH_NODE(id) call(id, false);
}

/* Whether a bare majority completes a new write, with timers in the order of their deadlines and without any loss. */
static bool majority_serves(void) {
    int first = any_node(), members[NODES_MAX], end_ms = time_ms + STALL_MS, call_ms = time_ms;
    for (int i = 0; i < majority(); i++) members[i] = 1 + (first + i) % style->nodes;
    working_count = successes = 0;
    for (int i = 0; i < majority() * majority(); i++)
        working[working_count++] = &network[members[i / majority()]][members[i % majority()]];
    for (int i = 0; i < call_count; i++) calls[i].has_ended = true;
    while (!successes && time_ms < end_ms) {
        for (int left = 100; left > 0 && deliver(false);) left--;
        int next = members[0];
        for (int i = 1; i < majority(); i++)
            if (next_timer_ms(members[i]) < next_timer_ms(next)) next = members[i];
        if (next_timer_ms(next) < call_ms) {
            time_out(next);
            continue;
        }
        time_ms = max(time_ms, call_ms), call_ms = time_ms + CALL_INTERVAL_MS;
        /* Only the success counts here, so the keys may repeat. */
        for (int i = 0; i < majority(); i++) write_count = i, call(members[i], true);
    }
    return successes;
}

static void print_scopes(int mask, const char *const *names) {
    /* The only scope of a mutation would not narrow it. */
    for (int i = 0; names[i] && __builtin_popcount(mask) > 1; i++)
        if (mask & 1 << i) printf(" %s", names[i]);
}

static void describe(int styles) {
    static int scopes[MUTATIONS_MAX];
    reached_scopes = scopes;
    for (style = STYLES; style < STYLES + styles; style++) {
        for (events = 0; events < 100000;) run_trial();
    }
    for (int number = 1; number < MUTATIONS_MAX; number++) {
        if (!scopes[number]) continue;
        printf("%d always", number);
        print_scopes(scopes[number] % (1 << FIRST_KIND_BIT), ROLES);
        print_scopes(scopes[number] >> FIRST_KIND_BIT, KINDS);
        printf("\n");
    }
}

int main(int argc, char **argv) {
    if (argc == 2) return describe(atoi(argv[1])), 0;
    if (argc != 6 || !configure(argv[1], atoi(argv[2]), argv[3])) {
        fprintf(stderr, "usage: simulation STYLES | STYLE MUTATION SCOPE EVENTS HARM\n");
        return 2;
    }
    for (int i = 0; i < CALM_TRIALS; i++)
        if (!passes_calm_trial()) return puts("obvious"), 0;
    bool *harm = strcmp(argv[5], "stall") == 0 ? &has_stalled : strcmp(argv[5], "crash") == 0 ? &has_crashed : &is_wrong;
    for (events = 0; events < atol(argv[4]) && !*harm;) {
        is_wrong = false;
        run_trial();
        if (harm == &has_stalled) has_stalled = !majority_serves();
    }
    printf(*harm ? "harmful %ld\n" : "unproven\n", events);
}
