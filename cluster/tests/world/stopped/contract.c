// Checks what programs may assume about Linux's clocks and timers, and writes one line for each rule.
// usage: contract OUTPUT rules LENGTH_MS | contract OUTPUT start | contract OUTPUT SOURCE
#define _GNU_SOURCE
#include <errno.h>
#include <fcntl.h>
#include <linux/aio_abi.h>
#include <netinet/in.h>
#include <pthread.h>
#include <semaphore.h>
#include <signal.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/auxv.h>
#include <sys/mman.h>
#include <sys/prctl.h>
#include <sys/random.h>
#include <sys/stat.h>
#include <sys/syscall.h>
#include <sys/sysinfo.h>
#include <sys/time.h>
#include <sys/timerfd.h>
#include <sys/times.h>
#include <sys/timex.h>
#include <sys/uio.h>
#include <sys/wait.h>
#include <unistd.h>

#include "processor.h"

#define SECOND 1000000000L
#define RULE(name, holds) dprintf(output, "%s: %s\n", name, (holds) ? "holds" : "BROKEN")

// The file at `path` only gets new times.
static int output, dated;
static char path[4096];
static long length;

static long in_ns(struct timespec time) { return time.tv_sec * SECOND + time.tv_nsec; }
static struct timespec span(long ns) { return (struct timespec){ns / SECOND, ns % SECOND}; }

static long now(clockid_t clock) {
    struct timespec time;
    clock_gettime(clock, &time);
    return in_ns(time);
}

static void rest(long ns) {
    for (struct timespec left = span(ns); nanosleep(&left, &left);) {}
}

static const clockid_t CLOCKS[] = {
    CLOCK_REALTIME, CLOCK_MONOTONIC, CLOCK_MONOTONIC_RAW, CLOCK_BOOTTIME,
    CLOCK_TAI, CLOCK_REALTIME_COARSE, CLOCK_MONOTONIC_COARSE,
};
enum { PRECISE = 5, CALL = 7, GETTIMEOFDAY, TIME, TIMES, SYSINFO, ADJTIMEX, STAT, STATX, SOURCES };

// The time of a source in nanoseconds. The first sources are the clocks.
static long reading(int source) {
    struct timespec time_of_call;
    struct timeval day;
    struct sysinfo system;
    struct timex adjustment = {0};
    struct stat file;
    struct statx extended;
    if (source >= STAT) futimens(dated, NULL);
    switch (source) {
    case CALL: return syscall(SYS_clock_gettime, CLOCK_MONOTONIC, &time_of_call), in_ns(time_of_call);
    case GETTIMEOFDAY: return gettimeofday(&day, NULL), day.tv_sec * SECOND + day.tv_usec * 1000;
    case TIME: return time(NULL) * SECOND;
    case TIMES: return times(NULL) * (SECOND / sysconf(_SC_CLK_TCK));
    case SYSINFO: return sysinfo(&system), system.uptime * SECOND;
    case ADJTIMEX: return adjtimex(&adjustment), adjustment.time.tv_sec * SECOND;
    case STAT: return stat(path, &file), in_ns(file.st_mtim);
    case STATX: return statx(AT_FDCWD, path, 0, STATX_ALL, &extended), extended.stx_ctime.tv_sec * SECOND;
    default: return now(CLOCKS[source]);
    }
}

static void check_sources(void) {
    long before[SOURCES], begin = now(CLOCK_MONOTONIC), ticks = counter();
    for (int source = 0; source < SOURCES; source++) before[source] = reading(source);
    rest(length);
    for (int source = 0; source < SOURCES; source++) {
        long passed = reading(source) - before[source], most = now(CLOCK_MONOTONIC) - begin;
        dprintf(output, "source %d ", source);
        // Some sources count whole seconds.
        RULE("advances with the others", passed > length - 2 * SECOND && passed < most + 2 * SECOND);
    }
    ticks = ordered_counter() - ticks;
    if (prctl(PR_GET_TSC, &(int){0})) return;
    RULE("the counter has 0.2 to 10 GHz", ticks > length / 5 && ticks < (now(CLOCK_MONOTONIC) - begin) * 10);
}

static void check_readings(void) {
    int rises = 1, agree = 1;
    for (int source = 0; source < PRECISE; source++) {
        long first = reading(source);
        getppid();
        rises &= reading(source) > first;
    }
    for (int i = 0; i < 10; i++) {
        long first = now(CLOCK_MONOTONIC), second = reading(CALL);
        agree &= first < second && second < now(CLOCK_MONOTONIC);
    }
    RULE("a later reading is larger", rises);
    RULE("the vDSO and the system call agree", agree);
    // The .NET runtime times its spin instruction with batches that grow.
    for (long batch = 100, end = now(CLOCK_MONOTONIC) + 10000; now(CLOCK_MONOTONIC) < end; batch += batch / 4)
        for (long i = 0; i < batch; i++) relax();
    long begin = now(CLOCK_MONOTONIC);
    for (int i = 0; i < 100000; i++) relax();
    RULE("some work takes microseconds", now(CLOCK_MONOTONIC) - begin > 4000);
    RULE("a spin on a rarely read clock ends", 1);
}

static void check_files(void) {
    struct stat file;
    long before = now(CLOCK_REALTIME), changed = reading(STAT), after = now(CLOCK_REALTIME);
    RULE("a change has the time of the clock", changed > before - SECOND && changed <= after);
    int kept = open(path, O_RDONLY);
    rest(length);
    RULE("the time of a file stays", !fstat(kept, &file) && in_ns(file.st_mtim) == changed);
    struct timespec chosen[] = {span(after + 1), span(after + 1)};
    RULE("a file keeps a chosen time", !futimens(dated, chosen) && !fstat(kept, &file) && in_ns(file.st_mtim) == after + 1);
}

static sem_t notified;
static void notify(union sigval value) { sem_post(value.sival_ptr); }

// Returns whether a POSIX timer signals, and not early.
static int posix_timer_signals(clockid_t clock, int kind, int flags) {
    timer_t timer;
    siginfo_t info;
    sigset_t signals;
    sigemptyset(&signals);
    sigaddset(&signals, SIGUSR1);
    pthread_sigmask(SIG_BLOCK, &signals, NULL);
    struct sigevent event = {.sigev_notify = kind, .sigev_signo = SIGUSR1, .sigev_value.sival_ptr = &notified};
    if (kind == SIGEV_THREAD) event.sigev_notify_function = notify;
    long end = now(clock) + length;
    struct itimerspec setting = {.it_value = span(flags ? end : length)};
    if (timer_create(clock, &event, &timer) || timer_settime(timer, flags, &setting, NULL)) return 0;
    if (timer_gettime(timer, &setting) || in_ns(setting.it_value) > length) return 0;
    if (kind == SIGEV_NONE) rest(length);
    if (kind == SIGEV_THREAD && sem_wait(&notified)) return 0;
    if (kind == SIGEV_SIGNAL && sigwaitinfo(&signals, &info) != SIGUSR1) return 0;
    if (kind == SIGEV_SIGNAL && (info.si_code != SI_TIMER || info.si_ptr != &notified)) return 0;
    return now(clock) >= end && !timer_gettime(timer, &setting) && !in_ns(setting.it_value) && !timer_delete(timer);
}

static void check_timers(void) {
    sem_init(&notified, 0, 0);
    RULE("a POSIX timer signals", posix_timer_signals(CLOCK_MONOTONIC, SIGEV_SIGNAL, 0));
    RULE("a POSIX timer has a deadline", posix_timer_signals(CLOCK_REALTIME, SIGEV_SIGNAL, TIMER_ABSTIME));
    RULE("a POSIX timer starts a thread", posix_timer_signals(CLOCK_BOOTTIME, SIGEV_THREAD, 0));
    RULE("a silent POSIX timer runs out", posix_timer_signals(CLOCK_MONOTONIC, SIGEV_NONE, 0));

    int first = timerfd_create(CLOCK_MONOTONIC, 0), moved = dup(first);
    unsigned long count = 0;
    timerfd_settime(first, 0, &(struct itimerspec){span(length / 4), span(length / 4)}, NULL);
    close(first);
    rest(length);
    RULE("a moved timerfd counts its periods", read(moved, &count, 8) == 8 && count >= 3);
    close(moved);
}

static void check_waits(void) {
    long end = now(CLOCK_TAI) + length;
    struct timespec limit = span(length);
    RULE("a sleep on TAI lasts", !clock_nanosleep(CLOCK_TAI, 0, &limit, NULL) && now(CLOCK_TAI) >= end);

    aio_context_t context = 0;
    struct io_event event;
    end = now(CLOCK_MONOTONIC) + length;
    int has_aio = !syscall(SYS_io_setup, 1, &context);
    RULE("a wait for I/O lasts", !has_aio || (!syscall(SYS_io_getevents, context, 1, 1, &event, &limit) && now(CLOCK_MONOTONIC) >= end));

    int silent = socket(AF_INET, SOCK_DGRAM, 0);
    setsockopt(silent, SOL_SOCKET, SO_RCVTIMEO, &(struct timeval){limit.tv_sec, limit.tv_nsec / 1000}, sizeof(struct timeval));
    // The kernel counts this timeout in ticks.
    end = now(CLOCK_MONOTONIC) + length / 2;
    RULE("a receive timeout lasts", recv(silent, &event, 1, 0) < 0 && errno == EAGAIN && now(CLOCK_MONOTONIC) >= end);
}

static char *guard;
static volatile int kept_in_handler;

// Returns whether reading the counter leaves the mask and the action for SIGSEGV as they were.
static int counter_keeps_signals(void) {
    sigset_t masks[2] = {0};
    struct sigaction actions[2];
    for (int i = 0; i < 2; i++) {
        pthread_sigmask(SIG_BLOCK, NULL, &masks[i]);
        sigaction(SIGSEGV, NULL, &actions[i]);
        volatile long ticks = counter();
    }
    return !memcmp(&masks[0], &masks[1], 8) && actions[0].sa_handler == actions[1].sa_handler &&
           actions[0].sa_flags == actions[1].sa_flags;
}

static void open_guard(int number) {
    kept_in_handler += counter_keeps_signals();
    mprotect(guard, 4096, PROT_WRITE);
}

static void touch_guard(void) {
    guard = mmap(NULL, 4096, PROT_NONE, MAP_PRIVATE | MAP_ANONYMOUS, -1, 0);
    *(volatile char *)guard = 1;
}

static void *counter_in_thread(void *unused) { return (void *)(long)counter_keeps_signals(); }

static void check_signals(void) {
    sigset_t all, before;
    pthread_t thread;
    void *kept;
    int status;
    sigfillset(&all);
    pthread_sigmask(SIG_BLOCK, &all, &before);
    RULE("the counter keeps the mask", counter_keeps_signals());
    signal(SIGSEGV, open_guard);
    RULE("the counter keeps a blocked handler", counter_keeps_signals());
    pthread_create(&thread, NULL, counter_in_thread, NULL);
    RULE("it does so in a new thread", !pthread_join(thread, &kept) && kept);
    if (!fork()) _exit(!counter_keeps_signals());
    RULE("it does so in a new process", wait(&status) > 0 && !status);
    pthread_sigmask(SIG_SETMASK, &before, NULL);
    touch_guard();
    sigaction(SIGUSR2, &(struct sigaction){.sa_handler = open_guard, .sa_mask = all}, NULL);
    raise(SIGUSR2);
    RULE("it does so in handlers, and after them", kept_in_handler == 2 && counter_keeps_signals());
    signal(SIGSEGV, SIG_IGN);
    RULE("the counter keeps SIGSEGV ignored", counter_keeps_signals());
    signal(SIGSEGV, SIG_DFL);
}

static void *read_counter_blocked(void *unused) {
    sigset_t all;
    sigfillset(&all);
    pthread_sigmask(SIG_BLOCK, &all, NULL);
    counter_keeps_signals();
    sem_post(&notified);
    for (;;) pause();
}

static void fault_beside_blocked_counter(void) {
    sem_init(&notified, 0, 0);
    signal(SIGSEGV, open_guard);
    pthread_create(&(pthread_t){0}, NULL, read_counter_blocked, NULL);
    sem_wait(&notified);
    touch_guard();
}

static void finish(void) {
    fputs("listening\n", stderr);
    if (getenv("EXITS")) exit(0);
    for (;;) pause();
}

static void *after_main(void *main_thread) {
    pthread_join((pthread_t)main_thread, NULL);
    check_timers();
    check_waits();
    finish();
    return NULL;
}

// Writes the values from which programs take their identity.
static void report_start(void) {
    long time = now(CLOCK_REALTIME), uptime = now(CLOCK_MONOTONIC), bytes[3] = {0};
    int device = open("/dev/urandom", O_RDONLY);
    getrandom(&bytes[0], 8, 0);
    read(device, &bytes[1], 8);
    readv(device, &(struct iovec){&bytes[2], 8}, 1);
    dprintf(output, "%ld %ld %lx %lx %lx %lx\n", time / 1000000 % 1000, uptime, bytes[0], bytes[1], bytes[2], *(long *)getauxval(AT_RANDOM));
    dprintf(output, "%p %p %p\n", (void *)&device, malloc(1), mmap(0, 1 << 20, PROT_READ, MAP_PRIVATE | MAP_ANONYMOUS, -1, 0));
    if (shows_random_instruction()) dprintf(output, "rdrand\n");
}

int main(int count, char **words) {
    output = open(words[1], O_WRONLY | O_CREAT | O_APPEND, 0644);
    char parameters[120] = {0};
#define IS(name) (strcmp(words[2], name) == 0)
    if (IS("rules")) {
        snprintf(path, sizeof path, "%s.dated", words[1]);
        dated = creat(path, 0644);
        length = atol(words[3]) * 1000000;
        check_sources();
        check_readings();
        check_files();
        check_signals();
        check_timers();
        check_waits();
        pthread_t thread;
        int loses_main = count > 4 && !strcmp(words[4], "without the main thread");
        if (loses_main && !pthread_create(&thread, NULL, after_main, (void *)pthread_self())) pthread_exit(NULL);
    }
    if (IS("start")) report_start();
    if (IS("cntvct_el0")) rest(SECOND), fault_beside_blocked_counter();
    if (IS("/proc/uptime")) open(words[2], O_RDONLY);
    if (IS("SO_TIMESTAMP")) setsockopt(socket(AF_INET, SOCK_DGRAM, 0), SOL_SOCKET, SO_TIMESTAMPNS, &(int){1}, sizeof(int));
    if (IS("io_uring") && syscall(SYS_io_uring_setup, 1, parameters) < 0) return 1;
    if (IS("optional io_uring")) syscall(SYS_io_uring_setup, 1, parameters);
    finish();
}
