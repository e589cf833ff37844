/* A guard without a heap (detach.h) sends these signals, so the search uses neither malloc nor stdio. */
#include "process/platform.h"

#include "process/family.h"

#include <ctype.h>
#include <errno.h>
#include <signal.h>
#include <stdio.h>
#include <string.h>
#include <sys/mman.h>
#include <sys/stat.h>
#include <unistd.h>

#include "process/procfs.h"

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

/* Whether it runs the same file as we do or, since we may be another Lua host, one named zklua. */
static bool is_zklua(pid_t pid)
{
    char path[ZKL_PROC_PATH_SIZE], file[4096] = "";
    struct stat ours;
    struct stat its;
    zkl_proc_path(path, pid, "exe");
    const char *name = readlink(path, file, sizeof file - 1) > 0 ? strrchr(file, '/') : NULL;
    if (name != NULL && strcmp(name, "/zklua") == 0) return true;
    return stat("/proc/self/exe", &ours) == 0 && stat(path, &its) == 0 &&
           ours.st_dev == its.st_dev && ours.st_ino == its.st_ino;
}

/* `zklua server --local DIR`, which whoever needs it first has started. Anybody can have such words. */
static bool is_helper(pid_t pid)
{
    static const char arguments[] = "server\0--local"; /* and the zero behind it */
    char line[512];
    ssize_t size = zkl_proc_read(pid, "cmdline", line, sizeof line);
    size_t first = strlen(line) + 1;
    return size >= (ssize_t)(first + sizeof arguments) &&
           memcmp(line + first, arguments, sizeof arguments) == 0 && is_zklua(pid);
}

/* The index of `pid`, or where to insert it: the list is sorted. */
static size_t position(const struct processes *all, pid_t pid)
{
    size_t low = 0, high = all->count;
    while (low < high) {
        size_t middle = low + (high - low) / 2;
        if (all->list[middle].pid < pid) {
            low = middle + 1;
        } else {
            high = middle;
        }
    }
    return low;
}

static bool contains(const struct processes *all, pid_t pid)
{
    size_t at = position(all, pid);
    return at < all->count && all->list[at].pid == pid;
}

static void free_list(const struct processes *all)
{
    if (all->list != NULL) munmap(all->list, all->room * sizeof *all->list);
}

static bool add(struct processes *all, struct process process)
{
    if (all->count == all->room) {
        size_t room = all->room == 0 ? 256 : 2 * all->room;
        struct process *list = mmap(NULL, room * sizeof *list, PROT_READ | PROT_WRITE,
                                    MAP_PRIVATE | MAP_ANON, -1, 0);
        if (list == MAP_FAILED) return false;
        if (all->count > 0) memcpy(list, all->list, all->count * sizeof *list);
        free_list(all);
        all->list = list;
        all->room = room;
    }
    size_t at = position(all, process.pid);
    memmove(all->list + at + 1, all->list + at, (all->count++ - at) * sizeof process);
    all->list[at] = process;
    return true;
}

static bool read_process(int pid, void *all)
{
    struct zkl_proc_stat about;
    ssize_t size = zkl_proc_stat(pid, &about);
    if (size <= 0) return size == 0;
    struct process process = { .pid = pid, .parent = about.parent, .has_ended = about.is_zombie };
    return add(all, process);
}

/* Whether all could be read that there is to see. */
static bool read_once(struct processes *all)
{
    all->count = 0;
    return zkl_proc_each("/proc", read_process, all);
}

/* A child that was read before its parent ended, and the parent not any more: nobody would find it. */
static bool has_gap(const struct processes *all)
{
    for (size_t i = 0; i < all->count; i++) {
        pid_t parent = all->list[i].parent; /* 0: outside of what we see */
        if (parent != 0 && !contains(all, parent)) return true;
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

struct children {
    struct processes *all;
    pid_t parent;
};

/* Adds the children of one thread that are not in the list yet. Returns whether it has read all. */
static bool add_children(int thread, void *user)
{
    const struct children *of = user;
    char text[4096];
    ssize_t size = zkl_proc_read(thread, "task/#/children", text, sizeof text);
    for (const char *at = text; strchr(at, ' ') != NULL; at++) {
        struct zkl_proc_stat about;
        struct process child = { .pid = (pid_t)zkl_proc_number(&at, 10), .parent = of->parent };
        if (child.pid <= 0 || contains(of->all, child.pid)) continue;
        child.has_ended = zkl_proc_stat(child.pid, &about) > 0 && about.is_zombie;
        if (!add(of->all, child)) return false;
    }
    return size >= 0 && (size_t)size < sizeof text - 16; /* a full read ends with a whole id */
}

/* With the option hidepid, /proc shows nobody who runs as another user, or has been one: its parent still
 * has its number. One that is deeper down comes up when those above it have ended. */
static void add_hidden(struct processes *all, pid_t parent)
{
    if (parent != 0) add_children(parent, &(struct children) { all, parent });
}

/* Reads only the descendants of `root`, which has one thread. It repeats that while it finds more,
 * because orphans move up meanwhile. Returns false if it fails, or if the kernel lists no children. */
static bool read_subtree(struct processes *all, pid_t root)
{
    char threads[ZKL_PROC_PATH_SIZE];
    for (int reading = 0; reading < READINGS_MAX; reading++) {
        size_t known = all->count;
        if (!add_children(root, &(struct children) { all, root })) return false;
        for (size_t i = 0; i < all->count; i++) {
            struct children of = { all, all->list[i].pid };
            zkl_proc_path(threads, of.parent, "task");
            if (!zkl_proc_each(threads, add_children, &of) && access(threads, F_OK) == 0)
                return false;
        }
        if (all->count == known) return known > 0;
    }
    return false;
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
    struct zkl_proc_stat self;
    return zkl_proc_stat(getpid(), &self) > 0 && self.parent == getppid();
}

static bool was_signalled(pid_t pid, const struct zkl_signalled *before)
{
    struct zkl_proc_stat about;
    return zkl_proc_stat(pid, &about) > 0 && about.group == before->group &&
           (before->signals & ~about.ignored_signals) != 0;
}

static struct zkl_family signal_below(pid_t root, const pid_t spared[2],
                                      const struct zkl_signalled *before, int signal, bool is_quick)
{
    struct processes all = { 0 };
    struct zkl_family family = { 0 };
    if (!is_quick || !read_subtree(&all, root)) family.heard = !read_all(&all);
    add_hidden(&all, root);
    add_hidden(&all, spared[0]);
    add_hidden(&all, spared[1]);
    mark(&all, root);
    for (size_t i = 0; i < all.count; i++) {
        const struct process *one = &all.list[i];
        if (!one->is_below || one->pid == spared[0] || one->pid == spared[1]) continue;
        if (is_helper(one->pid)) continue;
        if (before != NULL && was_signalled(one->pid, before)) continue;
        /* One whose first thread has ended looks like a zombie, too, and has to hear of it. */
        int reason = kill(one->pid, signal) == 0 ? 0 : errno;
        if (one->has_ended || reason == ESRCH) continue;
        if (reason == 0) {
            family.heard = true;
            if (family.count++ == 0) family.first = one->pid;
        } else if (family.refused == 0) {
            family.refused = one->pid;
        }
    }
    free_list(&all);
    return family;
}

struct zkl_family zkl_family_signal(pid_t root, const pid_t spared[2], int signal)
{
    return signal_below(root, spared, NULL, signal, false);
}

struct zkl_family zkl_family_signal_own(const pid_t spared[2], const struct zkl_signalled *before,
                                        int signal)
{
    return signal_below(getpid(), spared, before, signal, true);
}

void zkl_family_name(pid_t pid, char *text, size_t size)
{
    char name[32];
    ssize_t length = zkl_proc_read(pid, "comm", name, sizeof name);
    name[strcspn(name, "\n")] = '\0';
    for (char *at = name; *at != '\0'; at++) { /* whoever runs there has chosen it */
        if (!isprint((unsigned char)*at)) *at = '?';
    }
    snprintf(text, size, "%ld (%s)", (long)pid, length > 0 ? name : "?");
}
