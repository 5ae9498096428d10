/* Logs each received message, because the library's binary format is hard to read in a story. */
#pragma once
#include <raft.h>

/* Call this before raft_start. */
void trace_messages(struct raft_io *io);
