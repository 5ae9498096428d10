// Reads the time and waits in many ways. Prints the time in seconds, or the first check that fails.
// A wait whose deadline is not converted ends too early, or hangs until the test's request times out.
#define _GNU_SOURCE
#include <errno.h>
#include <poll.h>
#include <pthread.h>
#include <semaphore.h>
#include <signal.h>
#include <stdio.h>
#include <stdlib.h>
#include <sys/epoll.h>
#include <sys/select.h>
#include <sys/syscall.h>
#include <sys/time.h>
#include <sys/timerfd.h>
#include <time.h>
#include <unistd.h>

#define CHECK(holds) if (!(holds)) { printf("line %d: %s\n", __LINE__, #holds); exit(1); }
#define NS 1000000000LL
#define WAIT_MS 5
#define WAIT_NS (WAIT_MS * 1000000LL)

// Runs a statement that waits until `deadline`, and checks that the clock has reached the deadline.
#define WAIT(clock, statement) { \
    long long end = now(clock) + WAIT_NS; \
    struct timespec deadline = {end / NS, end % NS}; \
    statement; \
    CHECK(now(clock) >= end && deadline.tv_sec == end / NS); \
}

static long long now(clockid_t clock) {
    struct timespec time;
    CHECK(clock_gettime(clock, &time) == 0);
    return time.tv_sec * NS + time.tv_nsec;
}

static void read_in_every_way(void) {
    struct timeval library, kernel;
    struct timezone zone;
    struct timespec direct;
    time_t stored;
    long long before = now(CLOCK_REALTIME) / NS;
    CHECK(gettimeofday(&library, &zone) == 0 && library.tv_usec < 1000000);
    CHECK(syscall(SYS_gettimeofday, &kernel, NULL) == 0 && kernel.tv_usec < 1000000);
    CHECK(syscall(SYS_clock_gettime, CLOCK_REALTIME, &direct) == 0);
    time(&stored);
    long long seconds[] = {
        library.tv_sec, kernel.tv_sec, direct.tv_sec, stored, time(NULL),
#ifdef SYS_time
        syscall(SYS_time, NULL),
#endif
        now(CLOCK_REALTIME_COARSE) / NS,
    };
    long long after = now(CLOCK_REALTIME) / NS;
    for (size_t index = 0; index < sizeof seconds / sizeof *seconds; index++)
        CHECK(before <= seconds[index] && seconds[index] <= after);
    CHECK(now(CLOCK_PROCESS_CPUTIME_ID) < 60 * NS);
    CHECK(clock_gettime(99, &direct) == -1 && errno == EINVAL);
}

static void *wait_in_every_way(void *unused) {
    sem_t semaphore;
    sem_init(&semaphore, 0, 0);
    for (clockid_t clock = CLOCK_REALTIME; clock <= CLOCK_MONOTONIC; clock++) {
        int timer = timerfd_create(clock, 0);
        long long expirations;
        WAIT(clock, CHECK(sem_clockwait(&semaphore, clock, &deadline) == -1 && errno == ETIMEDOUT));
        WAIT(clock, CHECK(clock_nanosleep(clock, TIMER_ABSTIME, &deadline, NULL) == 0));
        WAIT(clock, {
            struct itimerspec setting = {.it_value = deadline};
            CHECK(timerfd_settime(timer, TFD_TIMER_ABSTIME, &setting, NULL) == 0);
            CHECK(read(timer, &expirations, sizeof expirations) > 0);
        });
    }
    struct epoll_event event;
    struct timeval timeout = {0, WAIT_NS / 1000};
    WAIT(CLOCK_MONOTONIC, usleep(WAIT_NS / 1000));
    WAIT(CLOCK_MONOTONIC, poll(NULL, 0, WAIT_MS));
    WAIT(CLOCK_MONOTONIC, epoll_wait(epoll_create1(0), &event, 1, WAIT_MS));
    WAIT(CLOCK_MONOTONIC, select(0, NULL, NULL, NULL, &timeout));
    CHECK(timeout.tv_sec == 0 && timeout.tv_usec == 0);
    return unused;
}

static void ignore(int signal) { (void)signal; }

static void sleep_through_signals(void) {
    struct timespec left = {0, WAIT_NS};
    signal(SIGALRM, ignore);
    ualarm(2000, 2000);
    WAIT(CLOCK_REALTIME, while (clock_nanosleep(CLOCK_REALTIME, TIMER_ABSTIME, &deadline, NULL) == EINTR));
    while (nanosleep(&left, &left) == -1) CHECK(errno == EINTR && left.tv_sec == 0);
    ualarm(0, 0);
}

int main(void) {
    pthread_t thread;
    read_in_every_way();
    CHECK(pthread_create(&thread, NULL, wait_in_every_way, NULL) == 0 && pthread_join(thread, NULL) == 0);
    sleep_through_signals();
    printf("%lld\n", now(CLOCK_REALTIME) / NS);
}
