/* The replacement for asynchronous I/O that aio.h describes. */
#define _GNU_SOURCE
#include "aio.h"
#include <dlfcn.h>
#include <errno.h>
#include <stdarg.h>
#include <sys/syscall.h>
#include <sys/uio.h>
#include <unistd.h>

#include <linux/aio_abi.h>

unsigned aio_delay_ms;

/* A thread of the library submits one write, and then waits for it. */
static _Thread_local struct io_event completion;

static long submit(const struct iocb *write) {
    /* This is the library's probe. After this error, it writes only from worker threads. */
    if (write->aio_rw_flags & RWF_NOWAIT || write->aio_lio_opcode != IOCB_CMD_PWRITEV) {
        errno = EOPNOTSUPP;
        return -1;
    }
    if (aio_delay_ms > 0) usleep(aio_delay_ms * 1000);
    ssize_t length = pwritev2(write->aio_fildes, (const struct iovec *)write->aio_buf, write->aio_nbytes,
                              write->aio_offset, write->aio_rw_flags);
    completion = (struct io_event){.data = write->aio_data, .res = length < 0 ? -errno : length};
    return 1;
}

long syscall(long number, ...) {
    long arguments[6];
    va_list list;
    va_start(list, number);
    for (int i = 0; i < 6; i++) arguments[i] = va_arg(list, long);
    va_end(list);
    switch (number) {
    case SYS_io_setup:
        *(aio_context_t *)arguments[1] = 1;
        return 0;
    case SYS_io_destroy:
        return 0;
    case SYS_io_submit:
        return submit(*(struct iocb **)arguments[2]);
    case SYS_io_getevents:
        *(struct io_event *)arguments[3] = completion;
        return 1;
    }
    long (*original)(long, ...) = dlsym(RTLD_NEXT, "syscall");
    return original(number, arguments[0], arguments[1], arguments[2], arguments[3], arguments[4], arguments[5]);
}
