#define _POSIX_C_SOURCE 200809L /* kill */

#include "process/family.h"

#include <ctype.h>
#include <dirent.h>
#include <errno.h>
#include <fcntl.h>
#include <signal.h>
#include <stdbool.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>
#include <unistd.h>

enum { READINGS_MAX = 5 };

struct process {
    pid_t pid;
    pid_t parent;
    bool is_below;
    bool has_ended; /* a zombie: nobody has waited for it yet */
};

struct processes {
    struct process *list;
    size_t count;
    size_t room;
};

/* Reads the beginning of /proc/PID/NAME and ends it with a zero. Returns its size; 0: the process has
 * ended, or is hidden from us; -1: we cannot look. */
static ssize_t read_start(pid_t pid, const char *name, char *text, size_t size)
{
    char path[64];
    snprintf(path, sizeof path, "/proc/%ld/%s", (long)pid, name);
    int file = open(path, O_RDONLY | O_CLOEXEC);
    ssize_t length = file < 0 ? -1 : read(file, text, size - 1);
    int reason = errno;
    if (file >= 0) close(file);
    text[length < 0 ? 0 : length] = '\0';
    if (length >= 0) return length;
    bool is_gone = reason == ENOENT || reason == ESRCH || reason == EACCES || reason == EPERM;
    return is_gone ? 0 : -1;
}

/* As read_start. */
static ssize_t read_process(pid_t pid, struct process *process)
{
    char text[512];
    char state;
    long parent;
    ssize_t size = read_start(pid, "stat", text, sizeof text);
    if (size <= 0) return size;
    const char *name_end = strrchr(text, ')'); /* the name may hold anything */
    if (name_end == NULL || sscanf(name_end, ") %c %ld", &state, &parent) != 2) return 0;
    *process = (struct process) {
        .pid = pid,
        .parent = (pid_t)parent,
        .has_ended = state == 'Z' || state == 'X',
    };
    return size;
}

/* Whether it runs the same file as we do. */
static bool is_zklua(pid_t pid)
{
    char path[64];
    struct stat ours;
    struct stat its;
    snprintf(path, sizeof path, "/proc/%ld/exe", (long)pid);
    return stat("/proc/self/exe", &ours) == 0 && stat(path, &its) == 0 &&
           ours.st_dev == its.st_dev && ours.st_ino == its.st_ino;
}

/* `zklua server --local DIR`, which whoever needs it first has started. Anybody can have such words. */
static bool is_helper(pid_t pid)
{
    static const char arguments[] = "server\0--local"; /* and the zero behind it */
    char line[512];
    ssize_t size = read_start(pid, "cmdline", line, sizeof line);
    size_t first = strlen(line) + 1;
    return size >= (ssize_t)(first + sizeof arguments) &&
           memcmp(line + first, arguments, sizeof arguments) == 0 && is_zklua(pid);
}

static bool add(struct processes *all, const struct process *process)
{
    if (all->count == all->room) {
        size_t room = all->room == 0 ? 256 : 2 * all->room;
        struct process *list = realloc(all->list, room * sizeof *list);
        if (list == NULL) return false;
        all->list = list;
        all->room = room;
    }
    all->list[all->count++] = *process;
    return true;
}

/* Whether all could be read that there is to see. */
static bool read_once(struct processes *all)
{
    struct dirent *entry;
    struct process process;
    bool is_whole = true;
    all->count = 0;
    DIR *directory = opendir("/proc");
    if (directory == NULL) return false;
    while (is_whole && (entry = readdir(directory)) != NULL) {
        if (!isdigit((unsigned char)entry->d_name[0])) continue;
        ssize_t size = read_process((pid_t)atol(entry->d_name), &process);
        is_whole = size == 0 || (size > 0 && add(all, &process));
    }
    closedir(directory);
    return is_whole;
}

static int compare(const void *a, const void *b)
{
    pid_t one = ((const struct process *)a)->pid;
    pid_t other = ((const struct process *)b)->pid;
    return (one > other) - (one < other);
}

/* A child that was read before its parent ended, and the parent not any more: nobody would find it. */
static bool has_gap(const struct processes *all)
{
    qsort(all->list, all->count, sizeof *all->list, compare);
    for (size_t i = 0; i < all->count; i++) {
        struct process parent = { .pid = all->list[i].parent };
        if (parent.pid == 0) continue; /* outside of what we see */
        if (!bsearch(&parent, all->list, all->count, sizeof parent, compare)) return true;
    }
    return false;
}

static bool read_all(struct processes *all)
{
    bool is_whole;
    int tries = 0;
    do is_whole = read_once(all);
    while ((!is_whole || has_gap(all)) && ++tries < READINGS_MAX);
    return is_whole;
}

/* With the option hidepid, /proc shows nobody who runs as another user, or has been one: its parent still
 * has its number. One that is deeper down comes up when those above it have ended. */
static void add_hidden(struct processes *all, pid_t parent)
{
    char name[64];
    char text[4096];
    char *end;
    snprintf(name, sizeof name, "task/%ld/children", (long)parent);
    if (parent == 0 || read_start(parent, name, text, sizeof text) <= 0) return;
    for (char *at = text; (end = strchr(at, ' ')) != NULL; at = end + 1) {
        struct process child = { .pid = (pid_t)atol(at), .parent = parent };
        size_t i = 0;
        while (i < all->count && all->list[i].pid != child.pid) i++;
        if (i == all->count) add(all, &child);
    }
}

/* Marks the children of `parent`, and theirs. */
static void mark(struct processes *all, pid_t parent)
{
    for (size_t i = 0; i < all->count; i++) {
        struct process *one = &all->list[i];
        if (one->parent != parent || one->is_below) continue;
        one->is_below = true;
        mark(all, one->pid);
    }
}

bool zkl_family_is_seen(void)
{
    struct process self;
    return read_process(getpid(), &self) > 0 && self.parent == getppid();
}

struct zkl_family zkl_family_signal(pid_t root, const pid_t spared[2], int signal)
{
    struct processes all = { 0 };
    struct zkl_family family = { 0 };
    family.heard = !read_all(&all);
    add_hidden(&all, root);
    add_hidden(&all, spared[0]);
    add_hidden(&all, spared[1]);
    mark(&all, root);
    for (size_t i = 0; i < all.count; i++) {
        const struct process *one = &all.list[i];
        if (!one->is_below || one->pid == spared[0] || one->pid == spared[1]) continue;
        if (is_helper(one->pid)) continue;
        /* One whose first thread has ended looks like a zombie, too, and has to hear of it. */
        int reason = kill(one->pid, signal) == 0 ? 0 : errno;
        if (one->has_ended || reason == ESRCH) continue;
        if (reason == 0) {
            family.heard = true;
        } else if (family.refused == 0) {
            family.refused = one->pid;
        }
    }
    free(all.list);
    return family;
}

void zkl_family_name(pid_t pid, char *text, size_t size)
{
    char name[32];
    ssize_t length = read_start(pid, "comm", name, sizeof name);
    name[strcspn(name, "\n")] = '\0';
    for (char *at = name; *at != '\0'; at++) { /* whoever runs there has chosen it */
        if (!isprint((unsigned char)*at)) *at = '?';
    }
    snprintf(text, size, "%ld (%s)", (long)pid, length > 0 ? name : "?");
}
