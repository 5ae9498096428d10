// Fails if an ignored signal interrupts a wait, or if a handled signal does not. Neither happens without a tracer.
#include <assert.h>
#include <errno.h>
#include <signal.h>
#include <sys/epoll.h>
#include <sys/wait.h>
#include <time.h>
#include <unistd.h>

static void handle(int signal) { (void)signal; }

static long now_ms(void) {
    struct timespec time;
    clock_gettime(CLOCK_MONOTONIC, &time);
    return time.tv_sec * 1000 + time.tv_nsec / 1000000;
}

// Returns the result of a wait during which a child sends the signal again and again.
static int wait_during(int signal, int timeout_ms) {
    pid_t parent = getpid(), child = fork();
    while (!child) usleep(20000), kill(parent, signal);
    struct epoll_event event;
    long start = now_ms();
    int result = epoll_wait(epoll_create1(0), &event, 1, timeout_ms), error = errno;
    assert(result < 0 || now_ms() - start >= timeout_ms);
    kill(child, SIGKILL);
    while (wait(NULL) < 0) {}
    return result < 0 ? -error : result;
}

int main(void) {
    signal(SIGHUP, SIG_IGN);
    assert(wait_during(SIGCHLD, 200) == 0);
    assert(wait_during(SIGHUP, 200) == 0);
    signal(SIGCHLD, handle);
    assert(wait_during(SIGCHLD, -1) == -EINTR);
}
