/* The server that a zkServer.sh command is about, and the parts of that command. */
#ifndef ZKLUA_MAIN_ZK_SERVICE_H
#define ZKLUA_MAIN_ZK_SERVICE_H

#include "main/config/jvm/installation.h"
#include "main/server/plan.h"

enum { ZKL_SERVICE_PATH_MAX = ZKL_ZOO_CFG_PATH_MAX + 512 };

struct zkl_service {
    struct zkl_installation installation;
    struct zkl_plan plan;
    char pid_name[ZKL_SERVICE_PATH_MAX]; /* ZOOPIDFILE, or else in the data directory */
    char log_name[ZKL_SERVICE_PATH_MAX]; /* in the log directory, or else the next */
    char data_log_name[ZKL_SERVICE_PATH_MAX];
};

/* zk_pid_file.c */
/* The process of the running server, which may be Apache's; 0: none. */
long zkl_service_process(const struct zkl_service *service);
/* Whether all threads of the process have exited, so that its ports are closed. */
bool zkl_service_has_exited(long pid);
/* Opens or creates the pid file or a log. If root creates it, it gets the owner of its directory,
 * so that the service can start again after a start by hand. -1: errno says why. */
int zkl_service_open(const char *name, int flags);
/* Writes the pid file, and locks it until this process ends. false: errno says why. */
bool zkl_service_take_pid_file(const struct zkl_service *service);

/* zk_daemon.c. These return an exit status, as do the rest. */
int zkl_service_start(struct zkl_service *service);
int zkl_service_stop(const struct zkl_service *service);

/* zk_status.c */
int zkl_service_status(const struct zkl_service *service);

#endif
