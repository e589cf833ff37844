/* The pid file of zkServer.sh. The server holds a lock on it, so a number that is left over is never
 * taken for that of another process. Apache's server holds none, and is known by its command line. */
#define _DEFAULT_SOURCE /* getdelim. With _GNU_SOURCE, musl's two basenames conflict in C23. */

#include <fcntl.h>
#include <libgen.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>
#include <unistd.h>

#include "main/launcher/zk_service.h"

static bool is_apache_server(long pid)
{
    char name[64], *word = NULL;
    size_t room = 0;
    bool found = false;
    snprintf(name, sizeof name, "/proc/%ld/cmdline", pid);
    FILE *words = fopen(name, "re");
    if (words == NULL) return false;
    while (!found && getdelim(&word, &room, '\0', words) > 0) {
        found = strcmp(word, "org.apache.zookeeper.server.quorum.QuorumPeerMain") == 0 ||
                strcmp(word, "org.apache.zookeeper.server.ZooKeeperServerMain") == 0;
    }
    free(word);
    fclose(words);
    return found;
}

long zkl_service_process(const struct zkl_service *service)
{
    char text[32] = "";
    struct flock lock = { .l_type = F_WRLCK, .l_whence = SEEK_SET };
    int file = open(service->pid_name, O_RDONLY | O_NONBLOCK | O_CLOEXEC);
    if (file < 0) return 0;
    bool is_locked = fcntl(file, F_GETLK, &lock) == 0 && lock.l_type != F_UNLCK;
    long written = read(file, text, sizeof text - 1) > 0 ? strtol(text, NULL, 10) : 0;
    close(file);
    if (is_locked) return (long)lock.l_pid;
    return written > 0 && is_apache_server(written) ? written : 0;
}

bool zkl_service_has_exited(long pid)
{
    char name[64], line[128];
    bool is_zombie = false, has_one_thread = false;
    snprintf(name, sizeof name, "/proc/%ld/status", pid);
    FILE *status = fopen(name, "re");
    if (status == NULL) return true;
    while (fgets(line, sizeof line, status) != NULL) {
        is_zombie = is_zombie || strncmp(line, "State:\tZ", 8) == 0;
        has_one_thread = has_one_thread || strcmp(line, "Threads:\t1\n") == 0;
    }
    fclose(status);
    return is_zombie && has_one_thread;
}

int zkl_service_open(const char *name, int flags)
{
    char path[ZKL_SERVICE_PATH_MAX];
    struct stat directory;
    flags |= O_CREAT | O_CLOEXEC;
    int file = open(name, flags | O_EXCL, 0644); /* does not follow a symbolic link */
    if (file < 0) return open(name, flags, 0644);
    snprintf(path, sizeof path, "%s", name);
    if (geteuid() == 0 && stat(dirname(path), &directory) == 0 && directory.st_uid != 0) {
        int status = fchown(file, directory.st_uid, directory.st_gid);
        (void)status; /* the file then stays root's */
    }
    return file;
}

bool zkl_service_take_pid_file(const struct zkl_service *service)
{
    char text[32];
    struct flock lock = { .l_type = F_WRLCK, .l_whence = SEEK_SET };
    int size = snprintf(text, sizeof text, "%ld\n", (long)getpid());
    int file = zkl_service_open(service->pid_name, O_RDWR); /* stays open */
    return file >= 0 && fcntl(file, F_SETLK, &lock) == 0 &&
           pwrite(file, text, (size_t)size, 0) == size && ftruncate(file, size) == 0;
}
