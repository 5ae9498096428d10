/* The state machine that store.h describes. */
#include "store.h"
#include <inttypes.h>
#include <stdlib.h>
#include <string.h>

/* A log entry. The library requires a multiple of eight bytes. */
struct command {
    int64_t operation, key, value, old;
};

struct cell {
    int64_t key, value;
};

struct result {
    bool found, mismatch;
    int64_t value;
};

/* A request that waits for its log entry. */
struct call {
    struct raft_apply apply;
    struct http_request *request;
    struct result result;
    struct call *next;
};

static struct cell *cells;
static uint64_t cell_count;
static struct call *calls;

static struct cell *find(int64_t key) {
    for (size_t i = cell_count; i-- > 0;)
        if (cells[i].key == key) return &cells[i];
    return NULL;
}

static struct result execute(const struct command *command) {
    struct cell *cell = find(command->key);
    if (command->operation == READ) return (struct result){.found = cell, .value = cell ? cell->value : 0};
    if (command->operation == CAS && (!cell || cell->value != command->old)) return (struct result){.mismatch = true};
    if (!cell) {
        cells = realloc(cells, (cell_count + 1) * sizeof *cells);
        cell = &cells[cell_count++];
    }
    *cell = (struct cell){command->key, command->value};
    return (struct result){0};
}

static uint32_t digest(void) {
    uint32_t hash = 0;
    for (size_t i = 0; i < cell_count; i++) hash = ((hash + cells[i].key) * 16777619ull + cells[i].value) * 16777619ull;
    return hash;
}

/* The library may apply several entries before it runs their callbacks, so each call has room for its result. */
static int apply(struct raft_fsm *fsm, const struct raft_buffer *entry, void **unused) {
    struct command command;
    if (entry->len != sizeof command) return RAFT_MALFORMED;
    memcpy(&command, entry->base, sizeof command);
    struct result result = execute(&command);
    raft_index index = raft_last_applied(fsm->data) + 1;
    fprintf(stderr, "state %llu key=%" PRId64 " %08" PRIx32 "\n", index, command.key, digest());
    for (struct call *call = calls; call; call = call->next)
        if (call->apply.index == index) call->result = result;
    *unused = NULL;
    return 0;
}

/* A snapshot begins with the number of cells, so that it is never empty. */
static int snapshot(struct raft_fsm *fsm, struct raft_buffer **buffers, unsigned *buffer_count) {
    size_t length = sizeof cell_count + cell_count * sizeof *cells;
    uint64_t *words = raft_malloc(length);
    words[0] = cell_count;
    if (cell_count > 0) memcpy(words + 1, cells, cell_count * sizeof *cells);
    *buffers = raft_malloc(sizeof **buffers);
    **buffers = (struct raft_buffer){.base = words, .len = length};
    *buffer_count = 1;
    return 0;
}

static int restore(struct raft_fsm *fsm, struct raft_buffer *buffer) {
    uint64_t *words = buffer->base;
    if (buffer->len < sizeof *words || buffer->len != sizeof *words + words[0] * sizeof *cells) return RAFT_MALFORMED;
    cell_count = words[0];
    cells = realloc(cells, buffer->len);
    memcpy(cells, words + 1, cell_count * sizeof *cells);
    raft_free(words);
    return 0;
}

struct raft_fsm store_fsm = {.version = 1, .apply = apply, .snapshot = snapshot, .restore = restore};

static void free_call(struct call *call) {
    struct call **link = &calls;
    while (*link != call) link = &(*link)->next;
    *link = call->next;
    free(call);
}

static void on_applied(struct raft_apply *apply, int error, void *unused) {
    struct call *call = apply->data;
    if (error) http_error(call->request, 504, raft_strerror(error));
    else if (call->result.mismatch) http_error(call->request, 409, "the key has another value");
    else if (call->result.found) http_respond(call->request, 200, "{\"value\": %" PRId64 "}", call->result.value);
    else http_respond(call->request, 200, "{\"value\": null}");
    free_call(call);
}

void store_submit(struct raft *raft, struct http_request *request, enum operation operation) {
    struct command *command = raft_malloc(sizeof *command);
    *command = (struct command){
        operation, http_number(request, "key"), http_number(request, "value"), http_number(request, "old"),
    };
    struct call *call = malloc(sizeof *call);
    *call = (struct call){.apply.data = call, .request = request, .next = calls};
    calls = call;
    struct raft_buffer entry = {.base = command, .len = sizeof *command};
    int error = raft_apply(raft, &call->apply, &entry, 1, on_applied);
    if (!error) return;
    http_error(request, error == RAFT_NOTLEADER ? 503 : 504, raft_strerror(error));
    raft_free(command);
    free_call(call);
}
