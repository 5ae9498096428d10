/* The requests that members.h describes. */
#include "members.h"
#include <stdlib.h>

struct transfer {
    struct raft_transfer transfer;
    struct raft *raft;
    struct http_request *request;
};

static bool is_promoting;

void members_list(struct raft *raft, struct http_request *request) {
    char list[1000] = "";
    size_t length = 0;
    for (unsigned i = 0; i < raft->configuration.n && length < sizeof list; i++) {
        const struct raft_server *server = &raft->configuration.servers[i];
        length += snprintf(list + length, sizeof list - length, "%s{\"id\": %llu, \"voter\": %s}", i ? ", " : "",
                           server->id, server->role == RAFT_VOTER ? "true" : "false");
    }
    http_respond(request, 200, "[%s]", list);
}

static struct raft_change *new_change(struct http_request *request) {
    struct raft_change *change = calloc(1, sizeof *change);
    change->data = request;
    return change;
}

static void finish_change(struct raft_change *change, int error) {
    if (error) http_error(change->data, 504, raft_strerror(error));
    else http_respond(change->data, 200, "{}");
    free(change);
}

/* The library refuses a change at once unless this node leads. */
static void refuse_change(struct raft_change *change, int error) {
    http_error(change->data, error == RAFT_NOTLEADER ? 503 : 504, raft_strerror(error));
    free(change);
}

void members_add(struct raft *raft, struct http_request *request) {
    struct raft_change *change = new_change(request);
    int error = raft_add(raft, change, http_number(request, "id"), http_text(request, "address"), finish_change);
    if (error) refuse_change(change, error);
}

void members_remove(struct raft *raft, struct http_request *request) {
    struct raft_change *change = new_change(request);
    int error = raft_remove(raft, change, http_number(request, "id"), finish_change);
    if (error) refuse_change(change, error);
}

static void finish_promotion(struct raft_change *change, int error) {
    is_promoting = false;
}

void members_promote(struct raft *raft) {
    static struct raft_change change;
    if (raft_state(raft) != RAFT_LEADER) return;
    for (unsigned i = 0; i < raft->configuration.n && !is_promoting; i++) {
        const struct raft_server *server = &raft->configuration.servers[i];
        if (server->role != RAFT_VOTER)
            is_promoting = raft_assign(raft, &change, server->id, RAFT_VOTER, finish_promotion) == 0;
    }
}

static void finish_transfer(struct raft_transfer *finished) {
    struct transfer *transfer = finished->data;
    raft_id leader;
    const char *address;
    raft_leader(transfer->raft, &leader, &address);
    if (leader == finished->id) http_respond(transfer->request, 200, "{}");
    else http_error(transfer->request, 504, "the target is not known to lead");
    free(transfer);
}

void members_transfer(struct raft *raft, struct http_request *request) {
    struct transfer *transfer = malloc(sizeof *transfer);
    *transfer = (struct transfer){.transfer.data = transfer, .raft = raft, .request = request};
    int error = raft_transfer(raft, &transfer->transfer, http_number(request, "id"), finish_transfer);
    if (!error) return;
    http_error(request, 503, raft_strerror(error));
    free(transfer);
}
