/* Saves in a second thread for the request "save". Responds to each request with the sizes of its two files, each plus one,
   or 0 for a missing file. The request "append" writes to three logs. */
#include <fcntl.h>
#include <netinet/in.h>
#include <pthread.h>
#include <stdio.h>
#include <sys/mman.h>
#include <sys/stat.h>
#include <unistd.h>

static void *save(void *unused) {
    int file = open("state.new", O_RDWR | O_CREAT, 0600), directory = open(".", O_RDONLY);
    if (write(file, "abc", 3) != 3 || pwrite(file, "de", 2, 3) != 2 || ftruncate(file, 4) || fsync(file)) _exit(1);
    if (rename("state.new", "state") || fsync(directory)) _exit(1);
    if (mmap(NULL, 4, PROT_WRITE, MAP_SHARED, file, 0) == MAP_FAILED || unlink("state")) _exit(1);
    return unused;
}

static void *sync_file(void *file) {
    if (fsync((long)file)) _exit(1);
    return NULL;
}

static void append(void) {
    int flags = O_WRONLY | O_CREAT | O_APPEND;
    long later = open("later.log", flags, 0600);
    pthread_t thread;
    dprintf(open("plain.log", flags, 0600), "a");
    dprintf(open("direct.log", flags | O_SYNC, 0600), "b");
    dprintf(later, "c");
    pthread_create(&thread, NULL, sync_file, (void *)later);
}

static long size(const char *name) {
    struct stat status;
    return stat(name, &status) ? 0 : status.st_size + 1;
}

int main(int count, char **arguments) {
    struct sockaddr_in address = {.sin_family = AF_INET, .sin_port = htons(7000)};
    int listener = socket(AF_INET, SOCK_STREAM, 0), on = 1;
    setsockopt(listener, SOL_SOCKET, SO_REUSEADDR, &on, sizeof on);
    if (count < 2 || chdir(arguments[1])) return 1;
    if (bind(listener, (struct sockaddr *)&address, sizeof address) || listen(listener, 8)) return 1;
    dprintf(1, "listening\n");
    for (;;) {
        char request[16] = "";
        pthread_t thread;
        int client = accept(listener, NULL, NULL);
        if (read(client, request, sizeof request) > 0 && request[0] == 's') pthread_create(&thread, NULL, save, NULL);
        if (request[0] == 'a') append();
        dprintf(client, "%ld %ld\n", size("state.new"), size("state"));
        close(client);
    }
}
