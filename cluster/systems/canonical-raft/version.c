/* Old versions of the library do not know their number, so it comes from the file for pkg-config beside the library. */
#define _GNU_SOURCE
#include "version.h"
#include <dlfcn.h>
#include <limits.h>
#include <stdio.h>
#include <string.h>

int print_version(void) {
    char path[PATH_MAX], line[256], version[64] = "";
    Dl_info library;
    if (!dladdr(dlsym(RTLD_NEXT, "raft_init"), &library)) return 1;
    const char *slash = strrchr(library.dli_fname, '/');
    if (!slash) return 1;
    snprintf(path, sizeof path, "%.*s/pkgconfig/raft.pc", (int)(slash - library.dli_fname), library.dli_fname);
    FILE *file = fopen(path, "r");
    if (!file) return 1;
    while (fgets(line, sizeof line, file)) sscanf(line, "Version: %63s", version);
    fclose(file);
    if (!*version) return 1;
    printf("Canonical's raft %s\n", version);
    return 0;
}
