/* Replaces the kernel's asynchronous I/O with blocking writes in libuv's worker thread.
 *
 * While the kernel writes asynchronously, all threads sleep. The harness then ends the step, and the write completes
 * in an arbitrary later step, so replays differ. The library has no option for this, but it reaches the kernel through
 * syscall(3), which aio.c overrides. The writes keep their flags, and thus their durability.
 */
#pragma once

/* Each write of log entries first sleeps for this time, so that messages can arrive during the write. */
extern unsigned aio_delay_ms;
