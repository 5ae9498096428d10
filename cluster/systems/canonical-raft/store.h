/* The replicated state machine, a map from integers to integers, and the requests of its clients. */
#pragma once
#include "http.h"
#include <raft.h>

enum operation { READ, WRITE, CAS };

/* Its `data` must point to the `struct raft`. */
extern struct raft_fsm store_fsm;

/* Appends the operation to the log, and responds when it is applied. Status 503 means that the operation had no
 * effect, and 504 that its outcome is unknown. */
void store_submit(struct raft *raft, struct http_request *request, enum operation operation);
