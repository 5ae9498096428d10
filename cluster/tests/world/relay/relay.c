// Passes one token at random between the threads and processes of two nodes, and prints a line after its last hop.
// Until then, some thread can always run. The arguments are the node's index and the directory that `relay.rs` prepares.

#define _GNU_SOURCE
#include <assert.h>
#include <fcntl.h>
#include <linux/futex.h>
#include <poll.h>
#include <pthread.h>
#include <signal.h>
#include <stdatomic.h>
#include <stdio.h>
#include <stdlib.h>
#include <sys/mman.h>
#include <sys/socket.h>
#include <sys/syscall.h>
#include <sys/un.h>
#include <unistd.h>

// Each node has two processes. The last pipe leads to a thread of the test.
enum { PROCESSES = 4, TEST = PROCESSES };

// Each process has one thread for each of the first ways, which waits in that way.
enum way { PIPE, SOCKET, SHARED_FUTEX, PRIVATE_FUTEX, SIGNAL, WAITING_WAYS, NEW_THREAD = WAITING_WAYS, ORPHAN, ECHO, WAYS };

static struct {
    atomic_int hops_left;
    unsigned random;
    atomic_int futexes[PROCESSES];
    pid_t pids[PROCESSES];
} *shared;

static int self, own_socket, pipes[PROCESSES + 1];
static atomic_int private_futex, has_signal;

static struct sockaddr_un address(int process) {
    struct sockaddr_un result = {AF_UNIX, ""};
    sprintf(result.sun_path, "socket%d", process);
    return result;
}

static void take(atomic_int *word, int flags, const struct timespec *timeout) {
    while (!atomic_exchange(word, 0)) syscall(SYS_futex, word, FUTEX_WAIT | flags, 0, timeout);
}

static void give(atomic_int *word, int flags) {
    *word = 1;
    syscall(SYS_futex, word, FUTEX_WAKE | flags, 1);
}

static void on_signal(int number) { has_signal = number; }

static void *pass_token(void *unused) {
    if (--shared->hops_left <= 0) {
        assert(write(1, "done\n", 5) == 5);
        return unused;
    }
    int next = rand_r(&shared->random) % PROCESSES;
    // New threads make the idle test take its slow path, so most relays have none.
    enum way way = rand_r(&shared->random) % (rand_r(&shared->random) % 4 ? WAITING_WAYS : WAYS);
    struct sockaddr_un to = address(next);
    pthread_t thread;
    switch (way) {
    case SOCKET: assert(sendto(own_socket, "", 1, 0, (struct sockaddr *)&to, sizeof to) == 1); break;
    case SHARED_FUTEX: give(&shared->futexes[next], 0); break;
    case PRIVATE_FUTEX: give(&private_futex, FUTEX_PRIVATE_FLAG); break;
    case SIGNAL: assert(!kill(shared->pids[self ^ 1], SIGUSR1)); break;
    case NEW_THREAD: assert(!pthread_create(&thread, NULL, pass_token, NULL) && !pthread_detach(thread)); break;
    case ORPHAN:
        if (!fork()) _exit(fork() || write(pipes[next], "", 1) != 1);
        break;
    default: assert(write(pipes[way == ECHO ? TEST : next], "", 1) == 1);
    }
    return unused;
}

static void mask_signal(int how) {
    sigset_t set;
    sigemptyset(&set);
    sigaddset(&set, SIGUSR1);
    pthread_sigmask(how, &set, NULL);
}

static void *serve(void *argument) {
    enum way way = (long)argument;
    // A wait with a timeout stops in the tracer, at its start and at its end.
    const struct timespec hour = {3600, 0}, *timeout = self % 2 ? &hour : NULL;
    if (way == SIGNAL) mask_signal(SIG_UNBLOCK);
    for (char byte;; pass_token(NULL)) {
        struct pollfd input = {way == PIPE ? pipes[self] : own_socket, POLLIN, 0};
        switch (way) {
        case SHARED_FUTEX: take(&shared->futexes[self], 0, timeout); break;
        case PRIVATE_FUTEX: take(&private_futex, FUTEX_PRIVATE_FLAG, timeout); break;
        // This thread looks as if only its own process could wake it.
        case SIGNAL: take(&has_signal, FUTEX_PRIVATE_FLAG, timeout); break;
        default:
            if (timeout) ppoll(&input, 1, timeout, NULL);
            assert(read(input.fd, &byte, 1) == 1);
        }
    }
    return NULL;
}

int main(int count, char **arguments) {
    assert(count > 2 && !chdir(arguments[2]));
    shared = mmap(NULL, sizeof *shared, PROT_READ | PROT_WRITE, MAP_SHARED, open("shared", O_RDWR), 0);
    assert(shared != MAP_FAILED);
    for (int process = 0; process <= TEST; process++) {
        char name[16];
        sprintf(name, "pipe%d", process);
        assert((pipes[process] = open(name, O_RDWR)) >= 0);
    }
    signal(SIGCHLD, SIG_IGN);
    signal(SIGUSR1, on_signal);
    mask_signal(SIG_BLOCK);
    self = atoi(arguments[1]) % 2 * 2 + !fork();
    shared->pids[self] = getpid();
    struct sockaddr_un own = address(self);
    own_socket = socket(AF_UNIX, SOCK_DGRAM, 0);
    assert(!bind(own_socket, (struct sockaddr *)&own, sizeof own));
    pthread_t thread;
    for (long way = PIPE + 1; way < WAITING_WAYS; way++) assert(!pthread_create(&thread, NULL, serve, (void *)way));
    assert(write(1, "listening\n", 10) == 10);
    serve((void *)PIPE);
}
