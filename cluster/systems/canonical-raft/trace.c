/* The message log that trace.h describes. A position in the Raft log is printed as INDEX@TERM. */
#include "trace.h"

/* The library's names for these numbers differ between its versions. */
enum { APPEND = 1, APPEND_RESULT, VOTE, VOTE_RESULT, SNAPSHOT, TIMEOUT_NOW };

static int (*library_start)(struct raft_io *, unsigned, raft_io_tick_cb, raft_io_recv_cb);
static raft_io_recv_cb library_receive;

static void print(const struct raft_message *message) {
    const struct raft_append_entries *append = &message->append_entries;
    const struct raft_append_entries_result *appended = &message->append_entries_result;
    const struct raft_request_vote *vote = &message->request_vote;
    const struct raft_request_vote_result *voted = &message->request_vote_result;
    const struct raft_install_snapshot *snapshot = &message->install_snapshot;
    switch ((int)message->type) {
    case APPEND:
        fprintf(stderr, "AppendEntries term=%llu prev=%llu@%llu entries=%u commit=%llu\n", append->term,
                append->prev_log_index, append->prev_log_term, append->n_entries, append->leader_commit);
        break;
    case APPEND_RESULT:
        fprintf(stderr, "AppendResult term=%llu rejected=%llu last=%llu\n", appended->term, appended->rejected,
                appended->last_log_index);
        break;
    case VOTE:
        fprintf(stderr, "%s term=%llu last=%llu@%llu\n", vote->pre_vote ? "PreVote" : "RequestVote", vote->term,
                vote->last_log_index, vote->last_log_term);
        break;
    case VOTE_RESULT:
        fprintf(stderr, "VoteResult term=%llu granted=%d\n", voted->term, voted->vote_granted);
        break;
    case SNAPSHOT:
        fprintf(stderr, "InstallSnapshot term=%llu last=%llu@%llu\n", snapshot->term, snapshot->last_index,
                snapshot->last_term);
        break;
    case TIMEOUT_NOW:
        fprintf(stderr, "TimeoutNow term=%llu\n", message->timeout_now.term);
        break;
    }
}

static void receive(struct raft_io *io, struct raft_message *message) {
    print(message);
    library_receive(io, message);
}

static int start(struct raft_io *io, unsigned tick_ms, raft_io_tick_cb on_tick, raft_io_recv_cb on_message) {
    library_receive = on_message;
    return library_start(io, tick_ms, on_tick, receive);
}

void trace_messages(struct raft_io *io) {
    library_start = io->start;
    io->start = start;
}
