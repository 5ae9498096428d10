// A correct decree on two nodes. n1 decides. n2 may say "NONE" by itself for three seconds after it has asked n1,
// which then decides nothing for a minute. The style says how n2 measures its three seconds.
// usage: lease INDEX IP_OF_N1 STYLE
#define _GNU_SOURCE
#include <arpa/inet.h>
#include <fcntl.h>
#include <poll.h>
#include <signal.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/random.h>
#include <sys/stat.h>
#include <sys/sysinfo.h>
#include <sys/time.h>
#include <sys/timerfd.h>
#include <sys/times.h>
#include <time.h>
#include <unistd.h>
#include <sys/auxv.h>
#include <sys/syscall.h>

#include "../../../../cluster/tests/world/stopped/processor.h"

#define IS(name) (strcmp(style, name) == 0)
enum { LEASE_S = 3, PROMISE_S = 60 };

static const char *style;
static volatile sig_atomic_t is_signalled;
static int timer_file;
static timer_t posix_timer;
static double lease_start;

static void on_signal(int number) { is_signalled = number; }
static double in_seconds(struct timespec time) { return time.tv_sec + time.tv_nsec / 1e9; }

static double clock_seconds(void) {
    struct timespec time;
    clock_gettime(CLOCK_REALTIME, &time);
    return in_seconds(time);
}

static double lease_seconds(void) {
    struct sysinfo system;
    struct stat file;
    double uptime = 0;
    if (IS("times")) return times(NULL) / 100.0;
    // A faster counter only shortens the lease.
    if (IS("rdtsc")) return counter() / 2e8;
    if (IS("sysinfo")) return sysinfo(&system), system.uptime;
    if (IS("file")) return close(creat("now", 0644)), stat("now", &file), in_seconds(file.st_mtim);
    if (IS("/proc/uptime")) return fscanf(fopen(style, "r"), "%lf", &uptime), uptime;
    return IS("endless") ? 0 : clock_seconds();
}

static void begin_lease(void) {
    struct itimerspec lease = {.it_value = {LEASE_S}};
    is_signalled = 0;
    lease_start = lease_seconds();
    if (IS("timerfd")) timerfd_settime(timer_file, 0, &lease, NULL);
    if (IS("timer_create")) timer_settime(posix_timer, 0, &lease, NULL);
    if (IS("setitimer")) setitimer(ITIMER_REAL, &(struct itimerval){.it_value = {LEASE_S}}, NULL);
}

static int has_lease_ended(void) {
    if (IS("timerfd")) return poll(&(struct pollfd){timer_file, POLLIN}, 1, 0);
    return IS("timer_create") || IS("setitimer") ? is_signalled : lease_seconds() >= lease_start + LEASE_S;
}

int main(int count, char **words) {
    style = words[3];
    // The identity comes from a generator that the clock has seeded.
    struct timeval start;
    gettimeofday(&start, NULL);
    srandom(start.tv_usec);
    long identity = random(), decided = 0, argument, noise;
    getrandom(&noise, sizeof noise, 0);
    sigaction(SIGALRM, &(struct sigaction){.sa_handler = on_signal, .sa_flags = SA_RESTART}, NULL);
    timer_file = timerfd_create(CLOCK_MONOTONIC, 0);
    timer_create(CLOCK_MONOTONIC, NULL, &posix_timer);
    int front = socket(AF_INET, SOCK_DGRAM, 0), has_lease = 0;
    struct sockaddr_in client = {AF_INET, htons(7000)}, first = {AF_INET, htons(7000), {inet_addr(words[2])}};
    if (bind(front, (struct sockaddr *)&client, sizeof client)) return 1;
    fputs("listening\n", stderr);
    for (double promise_end = 0;;) {
        char text[64] = "";
        recvfrom(front, text, sizeof text - 1, 0, (struct sockaddr *)&client, &(socklen_t){sizeof client});
        fprintf(stderr, "noise %lx\n", noise);
        int is_read = text[0] == 'R';
        if (atoi(words[1]) == 1) {
            // A node needs no promise from itself.
            if (sscanf(text, "LEASE %ld", &argument) && argument != identity) promise_end = clock_seconds() + PROMISE_S;
            if (!decided && sscanf(text, "PROPOSE %ld", &decided))
                while (clock_seconds() < promise_end) sleep(1);
            sprintf(text, decided ? "VALUE %ld\n" : "NONE\n", decided);
        } else if (is_read && has_lease && !has_lease_ended()) {
            strcpy(text, "NONE\n");
        } else {
            int back = socket(AF_INET, SOCK_DGRAM, 0);
            if (is_read) begin_lease(), sprintf(text, "LEASE %ld\n", identity);
            sendto(back, text, strlen(text), 0, (struct sockaddr *)&first, sizeof first);
            memset(text, 0, sizeof text);
            if (poll(&(struct pollfd){back, POLLIN}, 1, 1000) == 1) recv(back, text, sizeof text - 1, 0);
            close(back);
            has_lease = is_read && text[0] == 'N';
            if (!text[0]) strcpy(text, "UNSURE\n");
        }
        sendto(front, text, strlen(text), 0, (struct sockaddr *)&client, sizeof client);
    }
}
