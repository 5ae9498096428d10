// The program of stopped.rs in C, with one mode for each way to wait.
#define _GNU_SOURCE
#include <errno.h>
#include <netinet/in.h>
#include <netinet/tcp.h>
#include <poll.h>
#include <pthread.h>
#include <semaphore.h>
#include <signal.h>
#include <stdio.h>
#include <string.h>
#include <sys/epoll.h>
#include <sys/time.h>
#include <sys/timerfd.h>
#include <unistd.h>

static long now_us(clockid_t clock) {
    struct timespec time;
    clock_gettime(clock, &time);
    return time.tv_sec * 1000000 + time.tv_nsec / 1000;
}

// Returns whether the call had the result of a timeout.
static int wait_by(const char *mode, int socket) {
    struct timespec length = {5, 0}, deadline;
    struct timeval limit = {5, 0};
    struct epoll_event event = {.events = EPOLLIN};
    unsigned long count;
    fd_set set;
    sem_t semaphore;
    sigset_t signals;
#define IS(name) (strcmp(mode, name "\n") == 0)
    if (IS("now")) return 1;
    if (IS("sleep")) return nanosleep(&length, NULL) == 0;
    if (IS("poll")) return poll(&(struct pollfd){socket, POLLIN}, 1, 5000) == 0;
    if (IS("ppoll")) return ppoll(&(struct pollfd){socket, POLLIN}, 1, &length, NULL) == 0;
    if (IS("select")) {
        FD_ZERO(&set);
        FD_SET(socket, &set);
        return select(socket + 1, &set, NULL, NULL, &limit) == 0 && !FD_ISSET(socket, &set) && !limit.tv_sec;
    }
    if (IS("epoll")) {
        int epoll = epoll_create1(0);
        return epoll_ctl(epoll, EPOLL_CTL_ADD, socket, &event) == 0 && epoll_wait(epoll, &event, 1, 5000) == 0;
    }
    if (IS("semaphore")) {
        sem_init(&semaphore, 0, 0);
        clock_gettime(CLOCK_REALTIME, &deadline);
        deadline.tv_sec += 5;
        return sem_timedwait(&semaphore, &deadline) < 0 && errno == ETIMEDOUT;
    }
    if (IS("signal")) return !sigemptyset(&signals) && sigtimedwait(&signals, NULL, &length) < 0 && errno == EAGAIN;
    if (IS("alarm") || IS("itimer")) {
        struct itimerval setting = {{1, 0}, limit};
        if (IS("alarm") ? alarm(9) || alarm(5) != 9 : setitimer(ITIMER_REAL, &setting, NULL)) return 0;
        if (getitimer(ITIMER_REAL, &setting) || setting.it_value.tv_sec != 5) return 0;
        sigemptyset(&signals);
        sigaddset(&signals, SIGALRM);
        return sigwaitinfo(&signals, NULL) == SIGALRM && alarm(0) == IS("itimer");
    }
    if (IS("timerfd")) {
        int timer = timerfd_create(CLOCK_MONOTONIC, 0);
        struct itimerspec setting = {{1, 0}, length};
        if (timerfd_settime(timer, 0, &setting, NULL) || timerfd_gettime(timer, &setting)) return 0;
        int is_right = setting.it_value.tv_sec == 5 && read(timer, &count, 8) == 8 && count == 1;
        return !close(timer) && is_right;
    }
    if (IS("socket") || IS("brief")) {
        if (IS("brief")) limit = (struct timeval){0, 400000};
        setsockopt(socket, SOL_SOCKET, SO_RCVTIMEO, &limit, sizeof limit);
        return recv(socket, &count, 1, MSG_DONTWAIT) < 0 && read(socket, &count, 1) < 0 && errno == EAGAIN;
    }
    if (IS("ticks")) {
        setsockopt(socket, IPPROTO_TCP, TCP_NODELAY, &(int){1}, sizeof(int));
        setsockopt(socket, SOL_SOCKET, SO_RCVTIMEO, &(struct timeval){0, 1}, sizeof limit);
        while (read(socket, &count, 1) < 0) dprintf(socket, "0 0\n");
    }
    if (IS("yield")) return usleep(20) == 0;
    if (IS("spin") || IS("long spin")) {
        for (long end = now_us(CLOCK_MONOTONIC) + (IS("spin") ? 1000 : 5000000); now_us(CLOCK_MONOTONIC) < end;) {}
        return 1;
    }
    while (IS("forever")) usleep(50);
    return 0;
}

static void *serve(void *argument) {
    int socket = (long)argument;
    char mode[32] = {0};
    if (read(socket, mode, sizeof mode - 1) > 0) {
        long begin = now_us(CLOCK_MONOTONIC);
        if (wait_by(mode, socket)) dprintf(socket, "%ld %ld\n", now_us(CLOCK_MONOTONIC) - begin, now_us(CLOCK_REALTIME) / 1000);
    }
    close(socket);
    return NULL;
}

int main(void) {
    int listener = socket(AF_INET, SOCK_STREAM, 0);
    struct sockaddr_in address = {AF_INET, htons(7000)};
    setsockopt(listener, SOL_SOCKET, SO_REUSEADDR, &(int){1}, sizeof(int));
    sigset_t signals;
    sigemptyset(&signals);
    sigaddset(&signals, SIGALRM);
    sigprocmask(SIG_BLOCK, &signals, NULL);
    usleep(50000);
    if (bind(listener, (struct sockaddr *)&address, sizeof address) || listen(listener, 16)) return 1;
    fputs("listening\n", stderr);
    for (pthread_t thread;;) {
        long socket = accept(listener, NULL, NULL);
        if (socket >= 0 && !pthread_create(&thread, NULL, serve, (void *)socket)) pthread_detach(thread);
    }
}
