/* A node without I/O: turns each input into a list of outputs. It switches the mutation on, delivers a node's messages to
 * itself, and makes blocking calls. process.c and simulation.c include this file, and ../simulated loads it as a
 * shared library. PROTOCOL is the path of a protocol with its mutations.
 */
#include <limits.h>

#include PROTOCOL

enum { NEVER = INT_MAX, CALL_TIMEOUT_MS = 100, PROBE_MS = 130 };
enum { OUTPUTS_MAX = 256, QUEUE_MAX = 32, WORDS = 74, TEXT_MAX = 1000, MUTATIONS_MAX = 2000 };

/* A message for the node `to`, or else a response for a client. */
struct output {
    int to, is_reply, client, response;
    union { struct message message; int words[WORDS]; };
};

struct node {
    int id, timer_ms, probe_ms;
    unsigned seed;
    /* The open blocking call or 0, and the requests that wait for its end. */
    int call, call_timeout_ms, queue_length;
    struct memory memory;
    /* A start clears only the fields above. */
    struct output queue[QUEUE_MAX];
    struct disk disk, stored;
};

static struct node *node;
static int now_ms, last_call;
static const struct message *input;
static bool has_replied, has_saved, is_broken;
static struct output outputs[OUTPUTS_MAX];
static int output_count;

/* The mutation applies if the node's role and the kind of its input are in the scope. */
static int mutation, mutation_scope, active_mutation;
/* The bits of the current role and kind, and the bits with which the code of each mutation has run. */
enum { FIRST_KIND_BIT = 8 };
static int scope, *reached_scopes;

static bool is_mutated(int number) {
    if (reached_scopes) reached_scopes[number] |= scope;
    return number == active_mutation;
}

static int position(const char *const *names, const char *name) {
    for (int i = 0; names[i]; i++)
        if (strcmp(names[i], name) == 0) return i;
    return -1;
}

/* `scope_name` is a role, a kind or "always". Returns NULL for an unknown name. */
const struct style *configure(const char *style_name, int number, const char *scope_name) {
    int role = position(ROLES, scope_name), kind = position(KINDS, scope_name);
    mutation = number;
    mutation_scope = role >= 0 ? 1 << role : kind >= 0 ? 1 << (FIRST_KIND_BIT + kind) : -(strcmp(scope_name, "always") == 0);
    for (style = STYLES; style->name; style++)
        if (mutation_scope && strcmp(style->name, style_name) == 0) return style;
    return NULL;
}

static void enter(int kind) {
    scope = 1 << memory->role | 1 << (FIRST_KIND_BIT + kind);
    active_mutation = scope & mutation_scope ? mutation : 0;
}

static bool is_timer(void) { return scope & 1 << (FIRST_KIND_BIT + TIMER); }

static void emit(struct output output) {
    if (output_count < OUTPUTS_MAX) outputs[output_count++] = output;
}

static void send_to(int peer, const struct message *message) {
    struct output output = {.to = peer, .message = *message};
    output.message.from = self;
    if (style->transport != BLOCKING || peer == self) return emit(output);
    /* A request replaces a waiting request of its type. */
    int at = 0;
    while (at < node->queue_length && (node->queue[at].to != peer || node->queue[at].message.type != message->type)) at++;
    node->queue[at] = output;
    node->queue_length += at == node->queue_length;
}

static void reply(const struct message *message) {
    struct output output = {.to = input->from, .is_reply = true, .message = *message};
    output.message.from = self;
    output.message.call = input->call;
    if (!(input->call && has_replied)) emit(output);
    has_replied = true;
}

static void respond(int client, int response) { emit((struct output){.client = client, .response = response}); }

static void save(void) {
    memcpy(&node->stored, disk, disk_size(disk));
    has_saved = true;
}

static void break_invariant(void) { is_broken = has(ASSERTS); }

/* Whether the last input has ended its node. */
bool has_aborted(void) { return is_broken; }

static void set_timer(int least_ms, int most_ms) {
    node->timer_ms = now_ms + least_ms + rand_r(&node->seed) % (most_ms - least_ms + 1);
}

static void handle(const struct message *message) {
    input = message;
    has_replied = false;
    enter(message->type);
    if (message->type == PING) reply(MESSAGE(PONG));
    if (message->type >= FIRST_TYPE) on_message(message);
}

static void begin_input(struct node *of, int time_ms, int kind) {
    node = of, self = of->id, disk = &of->disk, memory = &of->memory;
    now_ms = time_ms, output_count = 0, has_saved = is_broken = false;
    enter(kind);
}

static void end_input(void) {
    int kept = 0;
    for (int i = 0; i < output_count; i++) {
        if (outputs[i].to == self) handle(&outputs[i].message);
        else outputs[kept++] = outputs[i];
    }
    output_count = kept;
    if (!node->call && node->queue_length) {
        node->call = node->queue[0].message.call = ++last_call;
        node->call_timeout_ms = now_ms + CALL_TIMEOUT_MS;
        emit(node->queue[0]);
        memmove(node->queue, node->queue + 1, --node->queue_length * sizeof *node->queue);
    }
}

static struct node nodes[NODES_MAX + 1];

void erase_disk(int id) { memset(&nodes[id].stored, 0, disk_size(&nodes[id].stored)); }

void start_node(int id, int time_ms, int seed) {
    memset(&nodes[id], 0, offsetof(struct node, queue));
    nodes[id].id = id, nodes[id].seed = seed, nodes[id].timer_ms = NEVER;
    nodes[id].probe_ms = has(PROBES) ? time_ms + PROBE_MS : NEVER;
    begin_input(&nodes[id], time_ms, START);
    memcpy(disk, &node->stored, disk_size(&node->stored));
    on_start();
    end_input();
}

void receive_message(int id, int time_ms, const struct output *sent) {
    const struct message *message = &sent->message;
    begin_input(&nodes[id], time_ms, message->type);
    if (message->call && sent->is_reply) {
        if (message->call != node->call) return;
        node->call = 0;
    }
    handle(message);
    if (message->call && !sent->is_reply) reply(MESSAGE(DONE));
    end_input();
}

/* The connection of a blocking call has ended without a response. */
void fail_call(int id, int time_ms, int call) {
    receive_message(id, time_ms, &(struct output){.is_reply = true, .message = {.call = call, .type = DONE}});
}

void receive_request(int id, int time_ms, int client, int key, int value) {
    begin_input(&nodes[id], time_ms, CLIENT);
    on_client(client, key, value);
    end_input();
}

int next_timer_ms(int id) {
    return min(min(nodes[id].timer_ms, nodes[id].probe_ms), nodes[id].call ? nodes[id].call_timeout_ms : NEVER);
}

void fire_timers(int id, int time_ms) {
    begin_input(&nodes[id], time_ms, TIMER);
    if (node->call_timeout_ms <= now_ms) node->call = 0;
    if (node->probe_ms <= now_ms) {
        node->probe_ms = now_ms + PROBE_MS;
        EACH_PEER(peer) send_to(peer, MESSAGE(PING));
    }
    if (node->timer_ms <= now_ms) {
        node->timer_ms = NEVER;
        on_timer();
    }
    end_input();
}

/* An output of the last input, or NULL. */
const struct output *output_at(int index) { return index < output_count ? &outputs[index] : NULL; }

/* On the wire, a message is a line with its type and its numbers. The next call overwrites the text. */
const char *encode(const struct output *output) {
    static char text[TEXT_MAX];
    int length = sprintf(text, "%s", KINDS[output->message.type]), end = sizeof output->message / sizeof(int);
    while (!IS_DECREE && !output->words[end - 1]) end--;
    for (int i = 2; i < end; i++) {
        /* Most numbers have one digit, and sprintf would dominate a simulated search. */
        unsigned word = output->words[i];
        if (word > 9) length += sprintf(text + length, " %d", output->words[i]);
        else text[length++] = ' ', text[length++] = '0' + word;
    }
    strcpy(text + length, "\n");
    return text;
}

bool decode(char *text, struct output *output) {
    char *word = strtok(text, " \n");
    *output = (struct output){.words = {0, word ? position(KINDS, word) : -1}};
    for (int i = 2; i < WORDS && (word = strtok(NULL, " \n")); i++) output->words[i] = atoi(word);
    return output->message.type >= DONE && output->message.from >= 1 && output->message.from <= style->nodes;
}
