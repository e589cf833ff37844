#include "process/platform.h"

#include "process/spawn.h"

#include <errno.h>
#include <fcntl.h>
#include <sched.h>
#include <signal.h>
#include <sys/mman.h>
#include <unistd.h>

#include "process/descriptors.h"

extern char **environ;

enum { STANDARD_SIGNALS = 32, NOT_STARTED = 127 };

static bool set_files(const int files[3])
{
    for (int i = 0; i < 3; i++) {
        if (files[i] >= 0) {
            if (dup2(files[i], i) < 0) return false;
        } else if (i == STDIN_FILENO) {
            close(i);
            if (open("/dev/null", O_RDONLY) != i) return false;
        } else {
            fcntl(i, F_SETFD, 0);
            fcntl(i, F_SETFL, fcntl(i, F_GETFL) & ~O_NONBLOCK);
        }
    }
    return true;
}

static int be_child(void *argument)
{
    const struct zkl_spawn *spawn = argument;
    char byte;
    sigset_t none;
    close(spawn->gate[0]);
    if (read(spawn->gate[1], &byte, 1) != 1) _exit(NOT_STARTED);
    if (set_files(spawn->files) && (spawn->directory == NULL || chdir(spawn->directory) == 0)) {
        for (int i = 1; i < STANDARD_SIGNALS; i++) signal(i, SIG_DFL);
        sigemptyset(&none);
        sigprocmask(SIG_SETMASK, &none, NULL);
        if (spawn->environment != NULL) environ = spawn->environment;
        execvp(spawn->argv[0], spawn->argv);
    }
    atomic_store(spawn->error, errno);
    _exit(NOT_STARTED);
}

static pid_t start_in_shared_memory(struct zkl_spawn *spawn)
{
#if USE_LINUX
    size_t size = 65536;
    for (char **word = spawn->argv; *word != NULL; word++) size += 16; /* execvp may copy argv */
    char *stack = mmap(NULL, size, PROT_READ | PROT_WRITE, MAP_PRIVATE | MAP_ANON, -1, 0);
    if (stack != MAP_FAILED) return clone(be_child, stack + size, CLONE_VM | SIGCHLD, spawn);
#else
    (void)spawn;
#endif
    return -1;
}

pid_t zkl_spawn_prepare(struct zkl_spawn *spawn, bool may_share_memory)
{
    if (!zkl_open_pair(spawn->gate)) return -1;
    pid_t child = may_share_memory ? start_in_shared_memory(spawn) : -1;
    if (child < 0) child = fork();
    if (child == 0) be_child(spawn);
    return child;
}

void zkl_spawn_exec(const struct zkl_spawn *spawn)
{
    char byte = 0;
    ssize_t size = write(spawn->gate[0], &byte, 1);
    close(spawn->gate[1]);
    while (size > 0 || (size < 0 && errno == EINTR)) size = read(spawn->gate[0], &byte, 1);
}
