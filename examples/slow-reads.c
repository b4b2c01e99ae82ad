// A library that "benchmark.sh busy" preloads into the nodes to model a network volume whose data is not cached.
// While the file SLOW_FLAG exists, each read of a table file takes READ_US microseconds longer.
// A read within 128 KiB after the previous slow read of the same descriptor is not delayed, which models read-ahead.
#define _GNU_SOURCE
#include <dlfcn.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

static off_t read_ahead_end[65536];

static void delay(int fd, off_t offset) {
    char link[32], path[512];
    if (fd >= 65536 || access(getenv("SLOW_FLAG"), F_OK)) return;
    snprintf(link, sizeof link, "/proc/self/fd/%d", fd);
    ssize_t n = readlink(link, path, sizeof path);
    if (n < 3 || memcmp(path + n - 3, ".xd", 3)) return;
    if (offset < 0) offset = lseek(fd, 0, SEEK_CUR);
    if (offset < read_ahead_end[fd] && offset >= read_ahead_end[fd] - (128 << 10)) return;
    read_ahead_end[fd] = offset + (128 << 10);
    usleep(atoi(getenv("READ_US")));
}

ssize_t pread64(int fd, void *buffer, size_t count, off_t offset) {
    static ssize_t (*next)(int, void *, size_t, off_t);
    if (!next) next = dlsym(RTLD_NEXT, "pread64");
    delay(fd, offset);
    return next(fd, buffer, count, offset);
}

ssize_t read(int fd, void *buffer, size_t count) {
    static ssize_t (*next)(int, void *, size_t);
    if (!next) next = dlsym(RTLD_NEXT, "read");
    if (count >= 1024 && lseek(fd, 0, SEEK_CUR) >= 0) delay(fd, -1);
    return next(fd, buffer, count);
}
