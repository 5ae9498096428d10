/* The requests of an operator: changes of membership and transfers of leadership. */
#pragma once
#include "http.h"
#include <raft.h>

/* Responds with this node's latest configuration, which may be uncommitted. */
void members_list(struct raft *raft, struct http_request *request);

/* Only a leader may call these. Status 200 means that the change is committed, or that the target leads. */
void members_add(struct raft *raft, struct http_request *request);
void members_remove(struct raft *raft, struct http_request *request);
void members_transfer(struct raft *raft, struct http_request *request);

/* The library adds a member as a spare. On a leader, this begins to make a spare a voter. Call it repeatedly. */
void members_promote(struct raft *raft);
