// The printer in C. See README.md.
#include <execinfo.h>
#include <pthread.h>
#include <stdio.h>
#include <string.h>

static void *chatter(void *index) {
    for (int peer = 0; peer < 3; peer++) printf("sent %ld to %d\n", (long)index, peer);
    return NULL;
}

int main(int argc, char **argv) {
    char line[200];
    setvbuf(stdout, NULL, _IOLBF, 0);
    for (long index = 1; fgets(line, sizeof line, stdin); index++) {
        pthread_t thread;
        pthread_create(&thread, NULL, chatter, (void *)index);
        pthread_detach(thread);
        line[strcspn(line, "\n")] = 0;
        if (strcmp(argv[1], "pieces") == 0) {
            printf("applied %ld: ", index);
            for (char *word = strtok(line, " "); word; word = strtok(NULL, " ")) {
                printf("%s ", word);
                if (index % 16 == 0) sched_yield();
            }
            printf("\n");
        } else {
            printf("applied %ld: %s\n", index, line);
        }
        if (strcmp(argv[1], "raises") == 0 && index == 2) {
            void *frames[8];
            fputs("no such entry\n", stderr);
            backtrace_symbols_fd(frames, backtrace(frames, 8), 2);
        }
    }
}
