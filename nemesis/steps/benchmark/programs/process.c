/* A node as a real process: `PROGRAM NUMBER STYLE MUTATION SCOPE`.
 *
 * Node N listens for its peers on port 5000 + N of 127.0.0.1, and for clients on port 6000 + N. A client sends
 * "KEY VALUE" over TCP, with the value 0 for a read. The state is in the working directory, and survives kills.
 */
#define _GNU_SOURCE
#include <arpa/inet.h>
#include <fcntl.h>
#include <netinet/tcp.h>
#include <pthread.h>
#include <signal.h>
#include <sys/epoll.h>
#include <sys/random.h>
#include <time.h>
#include <unistd.h>

#include "node.c"

enum { PEER_PORT = 5000, CLIENT_PORT = 6000, SOCKETS_MAX = 1024, LONGEST_SLEEP_MS = 50 };

static struct { bool is_client; int length; char text[8 * TEXT_MAX]; } sockets[SOCKETS_MAX];
static int id, poller, peer_socket, client_listener;
/* 0 is no socket. */
static int queue_sockets[NODES_MAX + 1], call_socket;
static pthread_mutex_t lock = PTHREAD_MUTEX_INITIALIZER;

static int check(int result, const char *action) {
    if (result < 0) {
        perror(action);
        exit(1);
    }
    return result;
}

static int clock_ms(void) {
    static time_t start = -1;
    struct timespec now;
    clock_gettime(CLOCK_MONOTONIC, &now);
    if (start < 0) start = now.tv_sec;
    return (now.tv_sec - start) * 1000 + now.tv_nsec / 1000000;
}

static struct sockaddr_in address(int port) {
    return (struct sockaddr_in){.sin_family = AF_INET, .sin_port = htons(port), .sin_addr = {htonl(INADDR_LOOPBACK)}};
}

static int watch(int fd, bool is_client) {
    check(fd < SOCKETS_MAX ? fd : -1, "open a socket");
    sockets[fd].is_client = is_client, sockets[fd].length = 0;
    check(epoll_ctl(poller, EPOLL_CTL_ADD, fd, &(struct epoll_event){EPOLLIN, {.fd = fd}}), "watch a socket");
    return fd;
}

static int listen_on(int port, int type) {
    struct sockaddr_in own = address(port);
    int fd = watch(socket(AF_INET, type, 0), false);
    setsockopt(fd, SOL_SOCKET, SO_REUSEADDR, &(int){1}, sizeof(int));
    check(bind(fd, &own, sizeof own), "bind");
    if (type == SOCK_STREAM) check(listen(fd, SOMAXCONN), "listen");
    return fd;
}

static void disconnect(int fd) {
    EACH_NODE(peer) if (queue_sockets[peer] == fd) queue_sockets[peer] = 0;
    if (call_socket == fd) call_socket = 0;
    if (fd) close(fd);
}

/* A failed connection shows as the end of its input. */
static int connect_to(const struct sockaddr_in *peer) {
    int fd = socket(AF_INET, SOCK_STREAM, 0);
    setsockopt(fd, IPPROTO_TCP, TCP_NODELAY, &(int){1}, sizeof(int));
    connect(fd, peer, sizeof *peer);
    return watch(fd, false);
}

static void transmit(const struct output *output) {
    struct sockaddr_in peer = address(PEER_PORT + output->to);
    const char *text = encode(output);
    int fd = queue_sockets[output->to];
    if (style->transport == DATAGRAMS) {
        sendto(peer_socket, text, strlen(text), 0, &peer, sizeof peer);
        return;
    } else if (style->transport == BLOCKING && output->is_reply) {
        fd = output->message.call;
    } else if (style->transport == BLOCKING) {
        disconnect(call_socket);
        fd = call_socket = connect_to(&peer);
    } else if (!fd) {
        fd = queue_sockets[output->to] = connect_to(&peer);
    }
    send(fd, text, strlen(text), MSG_DONTWAIT);
    if (style->transport == CONNECTIONS) disconnect(fd);
}

/* A client's number is unique, because a mutant can respond twice, and sockets are used again. */
static int client_numbers[SOCKETS_MAX], client_total;

static void flush_outputs(void) {
    if (has_aborted()) {
        fputs("an invariant is broken\n", stderr);
        exit(3);
    }
    if (has_saved) {
        int file = check(open("state.new", O_WRONLY | O_CREAT | O_TRUNC, 0644), "create state.new");
        check(write(file, &node->stored, disk_size(&node->stored)), "write state.new");
        close(file);
        check(rename("state.new", "state"), "replace state");
    }
    if (!node->call) disconnect(call_socket);
    for (struct output *output = outputs; output < outputs + output_count; output++) {
        int fd = output->client % SOCKETS_MAX, response = output->response;
        if (output->to) {
            transmit(output);
        } else if (client_numbers[fd] == output->client) {
            dprintf(fd, response == REFUSED ? "REFUSED\n" : response == UNKNOWN ? "UNKNOWN\n" : "OK %d\n", response);
            client_numbers[fd] = 0;
        }
    }
}

static void handle_line(int fd, char *line) {
    struct output sent;
    int key, value;
    if (sockets[fd].is_client && sscanf(line, "%d %d", &key, &value) == 2 && key >= 0) {
        receive_request(id, clock_ms(), client_numbers[fd] = ++client_total * SOCKETS_MAX + fd, key, value);
    } else if (decode(line, &sent)) {
        sent.is_reply = fd == call_socket;
        if (style->transport == BLOCKING) sent.message.call = sent.is_reply ? node->call : fd;
        receive_message(id, clock_ms(), &sent);
    } else {
        return;
    }
    flush_outputs();
}

static void read_from(int fd) {
    char *text = sockets[fd].text, *end, line[sizeof sockets[fd].text];
    int *length = &sockets[fd].length, count = recv(fd, text + *length, sizeof line - *length, MSG_DONTWAIT);
    if (count <= 0 && fd == call_socket) {
        fail_call(id, clock_ms(), node->call);
        return flush_outputs();
    } else if (count <= 0) {
        client_numbers[fd] = 0;
        if (fd != peer_socket) disconnect(fd);
        return;
    }
    for (*length += count; (end = memchr(text, '\n', *length));) {
        *end++ = 0;
        strcpy(line, text);
        memmove(text, end, *length -= end - text);
        handle_line(fd, line);
    }
}

/* Returns the time until the next timer, or -1. */
static int run_timers(void) {
    fire_timers(id, clock_ms());
    flush_outputs();
    return next_timer_ms(id) == NEVER ? -1 : max(1, next_timer_ms(id) - clock_ms());
}

static void *timer_thread(void *unused) {
    for (;;) {
        pthread_mutex_lock(&lock);
        int left_ms = run_timers();
        pthread_mutex_unlock(&lock);
        usleep(1000 * (left_ms < 0 ? LONGEST_SLEEP_MS : min(left_ms, LONGEST_SLEEP_MS)));
    }
    return unused;
}

int main(int argc, char **argv) {
    if (argc != 5 || !configure(argv[2], atoi(argv[3]), argv[4]) || (id = atoi(argv[1])) < 1 || id > style->nodes) {
        fprintf(stderr, "usage: %s NUMBER STYLE MUTATION SCOPE\n", argv[0]);
        return 2;
    }
    signal(SIGPIPE, SIG_IGN);
    int seed, file = open("state", O_RDONLY);
    if (file >= 0) check(read(file, &nodes[id].stored, sizeof(struct disk)), "read state");
    check(getrandom(&seed, sizeof seed, 0), "draw a seed");
    poller = check(epoll_create1(0), "create a poller");
    peer_socket = listen_on(PEER_PORT + id, style->transport == DATAGRAMS ? SOCK_DGRAM : SOCK_STREAM);
    client_listener = listen_on(CLIENT_PORT + id, SOCK_STREAM);
    start_node(id, clock_ms(), seed);
    if (style->has_timer_thread) pthread_create(&(pthread_t){0}, NULL, timer_thread, NULL);
    dprintf(STDOUT_FILENO, "listening\n");

    for (struct epoll_event event;;) {
        epoll_wait(poller, &event, 1, style->has_timer_thread ? -1 : run_timers());
        pthread_mutex_lock(&lock);
        /* The timer thread may have closed the socket meanwhile. */
        if (epoll_wait(poller, &event, 1, 0) == 1) {
            int fd = event.data.fd;
            if (fd == client_listener || (fd == peer_socket && style->transport != DATAGRAMS))
                watch(accept(fd, NULL, NULL), fd == client_listener);
            else
                read_from(fd);
        }
        pthread_mutex_unlock(&lock);
    }
}
