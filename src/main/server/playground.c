/* `zklua server --ensemble N DIR`: an ensemble on this machine, to see how one works.
 *
 * Each member is a process with a folder, a configuration and a log of its own, as on machines of
 * their own; this one reads what they say and shows what matters: all of it stands in DIR/N/log.
 * Whoever types a member's number kills it, or starts it again. */
#define _GNU_SOURCE /* pipe2 */

#include <errno.h>
#include <fcntl.h>
#include <limits.h>
#include <poll.h>
#include <signal.h>
#include <stdarg.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/prctl.h>
#include <sys/wait.h>
#include <time.h>
#include <unistd.h>

#include "ensemble/membership/config.h"
#include "main/server/errors.h"
#include "main/server/plan.h"
#include "main/server/plan_cfg.h"
#include "main/server/playground.h"
#include "main/title.h"

enum {
    MEMBERS_MAX = 9, /* a digit each */
    LINE_MAX_SIZE = 4096,
    TIME_SIZE = 24, /* "2026-01-31T12:00:00.000Z" */
    LEVEL_AT = TIME_SIZE + 1,
    TEXT_AT = LEVEL_AT + 6,
    STEP_MS = 2000, /* between members: a moment to read what the last one said */
    WAY_MS = 100,   /* as long a line of --explain may go on */
    FOREGROUND_MS = 500 /* until the terminal is looked at again */
};

struct played {
    pid_t pid;  /* 0: it does not run */
    int output; /* what it says; -1: nothing more */
    int log;    /* where all of it goes */
    char line[LINE_MAX_SIZE];
    size_t line_size;
    bool killed; /* by somebody, here or elsewhere: it did not fail */
    bool leads;
    bool touched; /* it was said that sessions live on by its word: that comes again at each ping */
};

struct playground {
    const struct zkl_playground *options;
    char directory[PATH_MAX]; /* absolute */
    struct played members[MEMBERS_MAX];
    int started;     /* with `step`: how many of them */
    int64_t next_ms; /* when the next one starts */
    int leader;      /* its number, 0: none serves */
    bool introduced; /* it was said what can be done here */
    char way[256];   /* what the unfinished line of --explain is about; "": none is */
};

static volatile sig_atomic_t stopped;

static void on_signal(int number)
{
    (void)number;
    stopped = 1;
}

static int64_t now_ms(void)
{
    struct timespec now;
    clock_gettime(CLOCK_MONOTONIC, &now);
    return (int64_t)now.tv_sec * 1000 + now.tv_nsec / 1000000;
}

static void end_way(struct playground *ground)
{
    if (ground->way[0] != '\0') putchar('\n');
    ground->way[0] = '\0';
}

__attribute__((format(printf, 2, 3))) static void say(struct playground *ground, const char *format,
                                                      ...)
{
    va_list arguments;
    va_start(arguments, format);
    end_way(ground);
    vprintf(format, arguments);
    putchar('\n');
    fflush(stdout);
    va_end(arguments);
}

static int count_running(const struct playground *ground)
{
    int running = 0;
    for (int i = 0; i < ground->options->count; i++) running += ground->members[i].pid != 0;
    return running;
}

static int majority(const struct playground *ground)
{
    const struct zkl_config list = { .voter_count = (size_t)ground->options->count };
    return (int)zkl_config_majority(&list);
}

/* --- processes -------------------------------------------------------------------------------- */

static int run_member(const struct playground *ground, int index, int output)
{
    char config[PATH_MAX + 64], title[32];
    struct zkl_plan *plan = calloc(1, sizeof *plan);
    int null = open("/dev/null", O_RDWR | O_CLOEXEC);
    snprintf(config, sizeof config, "%s/%d/zoo.cfg", ground->directory, index + 1);
    snprintf(title, sizeof title, "zklua server %d", index + 1);
    zkl_title_set(title); /* or nobody could tell which is which */
    prctl(PR_SET_PDEATHSIG, SIGKILL);
    setpgid(0, 0); /* Ctrl-C is for the one who shows them; it stops the others */
    dup2(null, STDIN_FILENO);
    dup2(output, STDERR_FILENO);
    if (plan == NULL) return ZKL_EXIT_FAILED;
    int status = zkl_server_plan(plan, config);
    plan->explain = ground->options->explain;
    return status == ZKL_EXIT_OK ? zkl_plan_serve(plan) : status;
}

static bool start_member(struct playground *ground, int index)
{
    struct played *member = &ground->members[index];
    char name[PATH_MAX + 64];
    int ends[2];
    snprintf(name, sizeof name, "%s/%d/log", ground->directory, index + 1);
    int log = open(name, O_WRONLY | O_CREAT | O_APPEND | O_CLOEXEC, 0666);
    if (log < 0) return zkl_complain("cannot open %s: %s", name, strerror(errno));
    if (pipe2(ends, O_CLOEXEC) != 0) {
        close(log);
        return zkl_complain("cannot create a pipe: %s", strerror(errno));
    }
    fflush(NULL);
    pid_t pid = fork();
    if (pid == 0) _exit(run_member(ground, index, ends[1]));
    close(ends[1]);
    if (pid < 0) { /* never into the table: kill would take -1 for everybody */
        close(ends[0]);
        close(log);
        return zkl_complain("cannot start a process: %s", strerror(errno));
    }
    member->pid = pid;
    member->output = ends[0];
    member->log = log;
    member->line_size = 0;
    member->killed = member->leads = false;
    return true;
}

static void say_too_few(struct playground *ground)
{
    int running = count_running(ground);
    if (running >= majority(ground) || running == 0) return;
    say(ground, "no quorum: %d of %d servers running, %d needed; no clients are served", running,
        ground->options->count, majority(ground));
}

/* Its output has ended, and so has it. */
static void bury(struct playground *ground, int index)
{
    struct played *member = &ground->members[index];
    int status;
    close(member->output);
    close(member->log);
    member->output = member->log = -1;
    waitpid(member->pid, &status, 0);
    member->pid = 0;
    member->killed = WIFSIGNALED(status) ? WTERMSIG(status) == SIGKILL
                                         : WEXITSTATUS(status) == ZKL_EXIT_OK;
    if (ground->leader == index + 1) ground->leader = 0;
    if (stopped) return;
    if (member->killed)
        say(ground, "server %d was killed; type %d and press Enter to restart it", index + 1,
            index + 1);
    else
        say(ground, "server %d has exited", index + 1);
    say_too_few(ground);
}

/* --- what they say ------------------------------------------------------------------------------ */

static bool begins(const char *text, const char *with)
{
    return strncmp(text, with, strlen(with)) == 0;
}

/* What is told here, or follows from it: who was killed is lost to the others, and too few elect nobody. */
static bool is_known(const struct playground *ground, const char *text)
{
    static const char lost[] = "lost connection to server ";
    if (stopped || begins(text, "stopped leading")) return true;
    if (begins(text, "no leader yet")) return count_running(ground) < majority(ground);
    return begins(text, lost) && strspn(text + strlen(lost), "0123456789") > 0;
}

/* Members know each other by the addresses at which they vote, of which nobody here has heard. */
static void say_trouble(struct playground *ground, int index, const char *text)
{
    static const char host[] = "127.0.0.1:";
    char told[LINE_MAX_SIZE];
    size_t size = 0;
    while (*text != '\0' && size < sizeof told - 32) {
        char *end = NULL;
        int port = begins(text, host) ? (int)strtol(text + strlen(host), &end, 10) : 0;
        int number = port > 0 ? zkl_playground_voter(ground->options, port) : 0;
        if (number > 0) {
            size += (size_t)sprintf(told + size, "server %d", number);
            text = end;
        } else {
            told[size++] = *text++;
        }
    }
    told[size] = '\0';
    say(ground, "server %d  %s", index + 1, told);
}

/* Once for each member, until there is another write. */
static bool is_repeated(struct playground *ground, const char *text, int peer)
{
    if (begins(text, "PROPOSAL ")) {
        for (int i = 0; i < MEMBERS_MAX; i++) ground->members[i].touched = false;
    }
    if (!begins(text, "TOUCHED ") || peer < 1 || peer > MEMBERS_MAX) return false;
    bool repeated = ground->members[peer - 1].touched;
    ground->members[peer - 1].touched = true;
    return repeated;
}

/* "PROPOSAL 0x100000005 (create /hello) to server 2", of the leader alone: the others say the same from
 * their side. What goes to several is one line. */
static void show_way(struct playground *ground, int index, const char *text)
{
    const char *peer = strrchr(text, ' ');
    size_t size = peer != NULL ? (size_t)(peer - text) : 0, word = strlen(" server");
    if (!ground->members[index].leads || size < word) return;
    if (is_repeated(ground, text, (int)strtol(++peer, NULL, 10))) return;
    char way[sizeof ground->way];
    snprintf(way, sizeof way, "server %d  %.*s", index + 1, (int)(size - word), text);
    if (strcmp(way, ground->way) == 0) {
        printf(", %s", peer);
    } else {
        end_way(ground);
        printf("%s %s", way, peer);
        strcpy(ground->way, way);
    }
}

static void show_leader(struct playground *ground, int index)
{
    const struct zkl_playground *options = ground->options;
    char addresses[MEMBERS_MAX * 24] = "";
    size_t size = 0;
    ground->leader = index + 1;
    if (ground->introduced) {
        say(ground, "server %d is the leader", index + 1);
        return;
    }
    ground->introduced = true;
    for (int i = 0; i < options->count; i++) {
        size += (size_t)snprintf(addresses + size, sizeof addresses - size, "%s127.0.0.1:%d",
                                 i > 0 ? "," : "", options->port + i);
    }
    say(ground, "server %d is the leader; clients connect to %s", index + 1, addresses);
    say(ground, "type a server's number and press Enter to kill or restart it; Ctrl-C stops all "
                "servers");
}

static void show(struct playground *ground, int index, const char *level, const char *text)
{
    static const char *const STEPS[] = { "LOOKING", "voting for", "FOLLOWING", "LEADING" };
    static const char *const WAYS[] = { "PROPOSAL ", "ACK ",  "COMMIT ", "INFORM ",
                                        "TOUCHED ",  "DIFF ", "TRUNC ",  "SNAP " };
    bool step = false, way = false;
    for (size_t i = 0; i < 4; i++) step = step || begins(text, STEPS[i]);
    for (size_t i = 0; i < 8; i++) way = way || begins(text, WAYS[i]);
    if (!begins(level, "info")) {
        if (!is_known(ground, text)) say_trouble(ground, index, text);
    } else if (way) {
        if (ground->options->explain) show_way(ground, index, text);
    } else if (step && ground->options->step && !stopped) {
        say(ground, "server %d  %s", index + 1, text);
    } else if (begins(text, "serving at") && (ground->members[index].leads || ground->options->count == 1)) {
        show_leader(ground, index);
    }
}

static void take_line(struct playground *ground, int index, char *line, size_t size)
{
    struct played *member = &ground->members[index];
    ssize_t written = write(member->log, line, size + 1); /* with its end */
    (void)written;
    line[size] = '\0';
    if (size <= TEXT_AT) return;
    const char *text = line + TEXT_AT;
    if (begins(text, "LEADING")) member->leads = true;
    if (begins(text, "LOOKING")) {
        member->leads = false;
        if (ground->leader == index + 1) ground->leader = 0;
    }
    show(ground, index, line + LEVEL_AT, text);
}

static void take_output(struct playground *ground, int index)
{
    struct played *member = &ground->members[index];
    ssize_t got = read(member->output, member->line + member->line_size,
                       sizeof member->line - member->line_size);
    if (got <= 0) {
        bury(ground, index);
        return;
    }
    member->line_size += (size_t)got;
    char *start = member->line, *end;
    while ((end = memchr(start, '\n', member->line_size)) != NULL) {
        size_t size = (size_t)(end - start);
        take_line(ground, index, start, size);
        start = end + 1;
        member->line_size -= size + 1;
    }
    memmove(member->line, start, member->line_size);
    if (member->line_size == sizeof member->line) member->line_size = 0; /* no line of ours */
    fflush(stdout);
}

/* --- what is typed -------------------------------------------------------------------------------- */

static void turn_over(struct playground *ground, int index)
{
    if (ground->members[index].pid == 0) {
        say(ground, "server %d starts", index + 1);
        if (start_member(ground, index)) say_too_few(ground);
    } else {
        kill(ground->members[index].pid, SIGKILL);
    }
}

/* In the background the terminal is somebody else's: who reads it there is stopped. */
static bool may_read(void)
{
    pid_t owner = tcgetpgrp(STDIN_FILENO);
    return owner < 0 || owner == getpgrp();
}

/* false: nobody types any more. */
static bool take_order(struct playground *ground)
{
    char text[64];
    if (!may_read()) return true;
    ssize_t got = read(STDIN_FILENO, text, sizeof text - 1);
    if (got <= 0) return false;
    text[got] = '\0';
    char *word = text + strspn(text, " "), *end;
    int number = (int)strtol(word, &end, 10), count = ground->options->count;
    if (*word == '\n') return true;
    if (number < 1 || number > count || end[strspn(end, " ")] != '\n') {
        say(ground,
            "type a number from 1 to %d and press Enter to kill or restart that server; "
            "Ctrl-C stops all servers",
            count);
    } else if (number <= ground->started) { /* else, with --step, its turn comes */
        turn_over(ground, number - 1);
    }
    return true;
}

static bool start_next(struct playground *ground)
{
    int number = ground->started + 1;
    ground->next_ms = now_ms() + STEP_MS;
    if (ground->options->step) {
        say(ground, "%sserver %d starts", number > 1 ? "\n" : "", number);
    }
    return start_member(ground, ground->started++);
}

/* Milliseconds until the next one starts, -1: it is not its turn. Once there are enough for a leader they
 * elect one first, so that a slow machine tells the same story. */
static int until_next(const struct playground *ground)
{
    if (ground->started == ground->options->count) return -1;
    if (ground->leader == 0 && count_running(ground) >= majority(ground)) return -1;
    int64_t left_ms = ground->next_ms - now_ms();
    return left_ms > 0 ? (int)left_ms : 0;
}

/* Whether anything can still happen: who was killed may be started again. */
static bool goes_on(const struct playground *ground, bool typed)
{
    bool killed = false;
    for (int i = 0; i < ground->started; i++) killed = killed || ground->members[i].killed;
    return count_running(ground) > 0 || ground->started < ground->options->count ||
           (typed && killed);
}

static void watch(struct playground *ground)
{
    int count = ground->options->count;
    bool typed = true;
    while (!stopped && goes_on(ground, typed)) {
        struct pollfd ends[MEMBERS_MAX + 1];
        for (int i = 0; i < count; i++) ends[i] = (struct pollfd) { ground->members[i].output, POLLIN, 0 };
        bool reads = typed && may_read();
        ends[count] = (struct pollfd) { reads ? STDIN_FILENO : -1, POLLIN, 0 };
        int wait_ms = until_next(ground);
        if (wait_ms == 0) start_next(ground);
        if (wait_ms == 0) continue;
        if (typed && !reads && wait_ms < 0) wait_ms = FOREGROUND_MS;
        if (ground->way[0] != '\0') wait_ms = WAY_MS;
        int ready = poll(ends, (nfds_t)count + 1, wait_ms);
        if (ready == 0) end_way(ground);
        if (ready == 0) fflush(stdout);
        if (ready <= 0) continue;
        for (int i = 0; i < count; i++) {
            if (ends[i].revents != 0) take_output(ground, i);
        }
        if (ends[count].revents != 0) typed = take_order(ground);
    }
    end_way(ground);
}

static void stop_all(struct playground *ground)
{
    for (int i = 0; i < ground->options->count; i++) {
        if (ground->members[i].pid != 0) kill(ground->members[i].pid, SIGTERM);
    }
    for (int i = 0; i < ground->options->count; i++) {
        while (ground->members[i].pid != 0) take_output(ground, i);
    }
}

int zkl_playground_run(const struct zkl_playground *options)
{
    if (options->count < 1 || options->count > MEMBERS_MAX) {
        zkl_complain("--ensemble takes a number from 1 to %d, and a directory", MEMBERS_MAX);
        return ZKL_EXIT_USAGE;
    }
    struct playground *ground = calloc(1, sizeof *ground);
    if (ground == NULL) return ZKL_EXIT_FAILED;
    ground->options = options;
    for (int i = 0; i < MEMBERS_MAX; i++) ground->members[i].output = -1;
    bool good = zkl_playground_folders(options, ground->directory);
    const struct sigaction action = { .sa_handler = on_signal };
    sigaction(SIGINT, &action, NULL);
    sigaction(SIGTERM, &action, NULL);
    do {
        good = good && start_next(ground);
    } while (good && !options->step && ground->started < options->count);
    if (good) watch(ground);
    good = good && stopped; /* else all have ended by themselves, and said why */
    stop_all(ground);
    free(ground);
    return good ? ZKL_EXIT_OK : ZKL_EXIT_FAILED;
}
