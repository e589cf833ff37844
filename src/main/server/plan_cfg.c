#define _POSIX_C_SOURCE 200809L /* what uv.h needs */
#define _DEFAULT_SOURCE         /* explicit_bzero */

#include "main/server/plan_cfg.h"

#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>

#include "host/input_file.h"
#include "main/config/cfg_file.h"
#include "main/config/membership.h"
#include "main/server/admission.h"
#include "main/server/errors.h"
#include "main/server/plan.h"
#include "zklua/sasl.h"

static void tell_line(void *user, enum zkl_cfg_level level, int line, const char *text)
{
    const char *name = user;
    if (zkl_errors_are_redirected()) {
        enum zkl_cfg_outcome outcome = level == ZKL_CFG_NOTE ? ZKL_CFG_APPLIED : ZKL_CFG_REFUSED;
        const struct zkl_cfg_setting finding = {
            .name = "", .origin = name, .line = line, .outcome = outcome, .why = text
        };
        zkl_errors_report(NULL, &finding);
        return;
    }
    const char *kind = level == ZKL_CFG_NOTE ? "note: " : "";
    if (line > 0)
        fprintf(stderr, "zklua: %s:%d: %s%s\n", name, line, kind, text);
    else
        fprintf(stderr, "zklua: %s: %s%s\n", name, kind, text);
}

char *zkl_cfg_load(const char *name, size_t *size)
{
    char *text;
    int status = zkl_cfg_file_read(name, &text, size);
    if (status != 0) zkl_misused("cannot read %s: %s", name, zkl_input_file_error(status));
    return text;
}

/* Writes the address to `at`, and returns where the next may be. */
static char *listen_at(struct zkl_plan *plan, char *at, const char *prefix, const char *host,
                       int port)
{
    bool bare_v6 = strchr(host, ':') != NULL && host[0] != '[';
    size_t room = sizeof plan->addresses - (size_t)(at - plan->addresses);
    int size = snprintf(at, room, bare_v6 ? "%s[%s]:%d" : "%s%s:%d", prefix, host, port);
    plan->listen[plan->listen_count++] = at;
    return at + size + 1;
}

/* The Kerberos library opens this file itself, so a wait for it cannot be reported later. */
static void note_kerberos_pipe(void)
{
    const char *name = getenv("KRB5_CONFIG");
    struct stat about;
    if (name == NULL || stat(name, &about) != 0 || !S_ISFIFO(about.st_mode)) return;
    zkl_complain("note: %s is a pipe, and each Kerberos login waits for another process to write "
                 "to it: use a regular file",
                 name);
}

int zkl_server_plan_jvm(struct zkl_plan *plan, const char *name, struct zkl_jvm_properties jvm)
{
    zkl_zoo_cfg_init(&plan->cfg);
    size_t size;
    char *text = zkl_cfg_load(name, &size);
    if (text == NULL) return ZKL_EXIT_USAGE;
    void *user = (void *)(uintptr_t)name;
    struct zkl_cfg_input input = {
        .text = text, .size = size, .jvm = jvm, .tell = tell_line, .user = user
    };
    if (zkl_errors_are_redirected()) {
        input.tell = NULL;
        input.report = zkl_errors_report;
    }
    bool good = zkl_zoo_cfg_read(&plan->cfg, &input);
    explicit_bzero(text, size); /* passwords */
    free(text);
    if (good && zkl_zoo_cfg_is_member(&plan->cfg)) {
        char *members = plan->cfg.dynamic_file;
        good = zkl_membership_find(&plan->cfg, tell_line, members[0] != '\0' ? members : user);
    }
    if (!good) return ZKL_EXIT_USAGE;
    char note[ZKL_SASL_MESSAGE_SIZE];
    if (plan->cfg.secret_line > 0 && !zkl_sasl_is_private(name, note)) {
        tell_line(user, ZKL_CFG_NOTE, plan->cfg.secret_line, note);
    }
    plan->cfg_name = name;
    const char *kerberos_file = plan->cfg.logins.kerberos_file;
    if (kerberos_file[0] != '\0') setenv("KRB5_CONFIG", kerberos_file, 1);
    note_kerberos_pipe();
    const struct zkl_cfg_tls *tls = &plan->cfg.tls;
    plan->tls = zkl_cfg_tls_options(&plan->cfg);
    plan->listen_count = 0;
    char *rest = plan->addresses;
    if (plan->cfg.client_port >= 0) {
        rest = listen_at(plan, rest, "", plan->cfg.client_address, plan->cfg.client_port);
    }
    if (tls->port >= 0) listen_at(plan, rest, "tls:", tls->address, tls->port);
    const struct zkl_cfg_admin *admin = &plan->cfg.admin;
    if (admin->is_served) {
        zkl_plan_http(plan, admin->address, admin->port, ZKL_TOPIC_COMMANDS);
        struct zkl_web_port *port = &plan->admin.ports[plan->admin.port_count - 1];
        port->tls = zkl_cfg_admin_tls_options(&plan->cfg);
        port->takes_plain = !admin->forces_https;
    }
    const struct zkl_cfg_metrics *metrics = &plan->cfg.metrics;
    if (metrics->is_served) zkl_plan_http(plan, metrics->address, metrics->port, ZKL_TOPIC_METRICS);
    plan->admin.hides_process = !metrics->tells_process;
    plan->admin.command_path = admin->path;
    plan->admin.idle_ms = admin->idle_ms;
    plan->admin.serves_snapshots = admin->serves_snapshots;
    plan->admin.snapshot_interval_ms = admin->snapshot_interval_ms;
    return zkl_admission_plan(plan, true);
}

void zkl_plan_command_defaults(struct zkl_plan *plan)
{
    zkl_plan_defaults(plan);
    plan->listen[0] = "127.0.0.1:2181";
    plan->listen_count = 1;
}

int zkl_server_plan(struct zkl_plan *plan, const char *zoo_cfg)
{
    if (zoo_cfg != NULL) {
        return zkl_server_plan_jvm(plan, zoo_cfg, (struct zkl_jvm_properties) { NULL, 0 });
    }
    zkl_plan_command_defaults(plan);
    return zkl_plan_state_directory(plan->cfg.data_directory);
}
