#define _POSIX_C_SOURCE 200809L /* gethostname */
#define _DEFAULT_SOURCE

#include "main/server/plan.h"

#include <errno.h>
#include <limits.h>
#include <pwd.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include "ensemble/membership/config.h"
#include "host/pipe_wait.h"
#include "main/config/membership.h"
#include "main/config/rewrite/dynamic_files.h"
#include "main/machine.h"
#include "main/server/admission.h"
#include "main/server/auth_demands.h"
#include "main/server/errors.h"
#include "main/server/recovery_role.h"
#include "tls/digest.h"
#include "uv/common/log.h"
#include "uv/dry_start.h"

/* Of committed transactions, in memory: who lacks no more than these is not sent the whole tree. */
#define HISTORY_SIZE ((size_t)64 * 1024 * 1024)

/* --- where ------------------------------------------------------------------------------ */

/* The base that is customary, our name in it, and "data" in that: the rest of it is free for what
 * else this user's programs have to keep. */
int zkl_plan_state_directory(char directory[ZKL_ZOO_CFG_PATH_MAX])
{
    const char *base = getenv("XDG_STATE_HOME");
    const char *home = getenv("HOME");
    int size;
    if (geteuid() == 0) {
        size = snprintf(directory, ZKL_ZOO_CFG_PATH_MAX, "/var/lib/zklua/data");
    } else if (base != NULL && base[0] == '/') {
        size = snprintf(directory, ZKL_ZOO_CFG_PATH_MAX, "%s/zklua/data", base);
    } else {
        const struct passwd *user = home == NULL || home[0] == '\0' ? getpwuid(geteuid()) : NULL;
        if (user != NULL) home = user->pw_dir;
        if (home == NULL || home[0] != '/')
            return zkl_fail("cannot find a home directory for the "
                            "data: set HOME, or use --data DIR");
        size = snprintf(directory, ZKL_ZOO_CFG_PATH_MAX, "%s/.local/state/zklua/data", home);
    }
    if (size >= ZKL_ZOO_CFG_PATH_MAX) return zkl_fail("%s: %s", directory, strerror(ENAMETOOLONG));
    return ZKL_EXIT_OK;
}

void zkl_plan_owner(char owner[ZKL_OWNER_TEXT_MAX])
{
    char host[HOST_NAME_MAX + 1];
    if (gethostname(host, sizeof host) != 0) strcpy(host, "unknown");
    host[sizeof host - 1] = '\0';
    snprintf(owner, ZKL_OWNER_TEXT_MAX, "%.100s %ld", host, (long)getpid());
}

/* --- serving ------------------------------------------------------------------------------ */

static int64_t times(int64_t number, int64_t unit)
{
    return number <= 0 ? -1 : number * unit;
}

/* Where passwords are asked for, who has a certificate needs none; but one of any authority that this system
 * trusts is anybody's. */
static const char *auth_schemes(const struct zkl_plan *plan)
{
    if (plan->users == NULL || plan->cfg.logins.schemes[0] != '\0') return plan->cfg.logins.schemes;
    return plan->tls.ca != NULL ? "digest,x509,sasl" : "digest,sasl";
}

/* What a member needs to follow a changing list. */
struct reconfiguration {
    struct zkl_client_binding binding;
    struct zkl_dynamic_files files;
    struct zkl_list_copier copier;
    bool on_every_address; /* the quorum and election ports */
    char *next;            /* ensemble->proposed points here */
};

/* false: the reason was printed. */
static bool plan_reconfiguration(const struct zkl_plan *plan, struct zkl_member_options *ensemble,
                                 struct reconfiguration *result)
{
    const struct zkl_zoo_cfg *cfg = &plan->cfg;
    const struct zkl_member_address *own = ensemble->members;
    while (own->id != ensemble->id) own++;
    result->on_every_address = zkl_membership_listens_everywhere(cfg);
    zkl_client_port_init(&result->binding.ports[ZKL_CLIENTS_PLAIN], cfg->client_address,
                         cfg->client_port, &own->clients[ZKL_CLIENTS_PLAIN]);
    zkl_client_port_init(&result->binding.ports[ZKL_CLIENTS_TLS], cfg->tls.address, cfg->tls.port,
                         &own->clients[ZKL_CLIENTS_TLS]);
    if (plan->cfg_name == NULL) return true;
    zkl_dynamic_files_init(&result->files, plan->cfg_name, cfg, &result->binding);
    if (cfg->reconfig_enabled)
        result->copier = (struct zkl_list_copier) { zkl_dynamic_files_save, &result->files };
    if (cfg->dynamic_file[0] == '\0') return true;
    size_t size;
    int status = zkl_dynamic_files_read_next(&result->files, &result->next, &size);
    ensemble->proposed = (struct zkl_slice) { (const uint8_t *)result->next, size };
    if (status == 0) return true;
    return zkl_complain("cannot read %s" ZKL_DYNAMIC_NEXT ": %s; it holds the member list of an "
                        "unfinished reconfig, so remove it only if the other servers have a leader",
                        plan->cfg_name,
                        status == -EBADMSG ? "not a member list" : strerror(-status));
}

/* The last moment at which a signal can end a wait for a pipe. */
static void finish_waiting(const struct zkl_serve_options *options)
{
    if (options->audit_file != NULL) zkl_pipe_await_reader(options->audit_file); /* stays open */
    zkl_pipe_limit_waits();
}

int zkl_plan_run(const struct zkl_plan *plan, zkl_plan_run_fn *run, void *user)
{
    /* Who started none has to be told why there is one, and that nobody need stop it. */
    static const char of_local[] = ", the local: server, which exits seconds after its last "
                                   "client\n"; /* more follows this line in the file */
    const struct zkl_zoo_cfg *cfg = &plan->cfg;
    char owner[ZKL_OWNER_TEXT_MAX + sizeof of_local];
    zkl_plan_owner(owner);
    if (plan->local.name != NULL) strcat(owner, of_local);
    bool is_member = zkl_zoo_cfg_is_member(cfg);
    bool has_byte_id = cfg->own_id >= 1 && cfg->own_id <= ZKL_SESSION_SERVER_ID_MAX;
    struct zkl_member_address members[ZKL_MEMBERS_MAX];
    struct zkl_member_options ensemble = zkl_membership_options(cfg, members);
    struct reconfiguration reconfiguration = { .next = NULL };
    if (is_member && !plan_reconfiguration(plan, &ensemble, &reconfiguration))
        return ZKL_EXIT_USAGE;
    const char *hosts[ZKL_MEMBERS_MAX + 1];
    const struct zkl_quorum_tls quorum_tls = zkl_cfg_quorum_tls_options(cfg, hosts);
    char audit_file[ZKL_ZOO_CFG_PATH_MAX + sizeof ZKL_AUDIT_NAME];
    snprintf(audit_file, sizeof audit_file, cfg->audit_file[0] == '\0' ? "%s/" ZKL_AUDIT_NAME : "%s",
             cfg->audit_file[0] == '\0' ? cfg->data_directory : cfg->audit_file);
    const struct zkl_files group_files = zkl_posix_group_files();
    bool group_reads = cfg->data_file_mode == 0640;
    const struct zkl_serve_options options = {
        .server = {
            .allocator = zkl_machine_allocator,
            .crypto = zkl_machine_crypto,
            .server_id = is_member && has_byte_id ? (uint8_t)cfg->own_id : 0,
            .random_session_ids = is_member && !has_byte_id,
            .myid = cfg->own_id,
            .history_max = is_member ? HISTORY_SIZE : 0,
            .tick_time_ms = cfg->tick_time_ms,
            .session_timeout_min_ms = cfg->session_timeout_min_ms > 0 ? cfg->session_timeout_min_ms
                                                                      : 0,
            .session_timeout_max_ms = cfg->session_timeout_max_ms > 0 ? cfg->session_timeout_max_ms
                                                                      : 0,
            .frame_size_max = (size_t)cfg->request_size_max,
            .multi_read_max = (size_t)cfg->multi_read_max,
            .memory_max = (size_t)cfg->memory_mib_max * 1024 * 1024,
            .connection_max = (uint32_t)cfg->connections,
            .connection_per_address_max = (uint32_t)cfg->connections_per_address,
            .outstanding_max = (uint32_t)cfg->outstanding,
            .super_digest = cfg->super_digest[0] != '\0' ? zkl_text(cfg->super_digest)
                                                         : zkl_users_super(plan->users),
            .super_subject = zkl_text(cfg->tls.super_subject),
            .schemes = (plan->tls.cert != NULL && plan->tls.verify != ZKL_TLS_UNCHECKED
                            ? ZKL_SCHEME_X509 : 0)
                       | (cfg->logins.file[0] != '\0' ? ZKL_SCHEME_SASL : 0)
                       | zkl_cfg_scheme_flags(&cfg->schemes),
            .password_hash = { zkl_digest, cfg->schemes.algorithm },
            .ensemble_names = zkl_text(cfg->schemes.ensemble_names),
            .auth_schemes = zkl_text(auth_schemes(plan)),
            .digest_users = zkl_text(plan->users != NULL ? plan->users : ""),
            .apache_passwords = cfg->apache_passwords || is_member, /* all have to know them */
            .ttl_nodes = cfg->ttl_nodes,
            .ttl_353 = cfg->ttl_353 && cfg->ttl_nodes,
            .omits_session_paths = !cfg->logs_session_paths,
            .ignores_digests = !cfg->writes_digest,
            .early_pings = cfg->early_pings,
            .logs_multi_create2 = cfg->logs_multi_create2,
            .enforce_quota = cfg->enforce_quota,
            .skip_acl = cfg->skip_acl,
            .local_sessions = cfg->local_sessions,
            .txn_extra_size = (size_t)cfg->txn_extra_size,
            .reconfig_enabled = cfg->reconfig_enabled,
            .reap_interval_ms = cfg->reap_interval_ms,
            .reap_per_minute = cfg->reap_per_minute,
            .container_unused_ms = cfg->container_unused_ms,
            .slow_request_ms = cfg->slow_request_ms > 0 ? cfg->slow_request_ms : -1,
            .commands = zkl_text(cfg->commands),
            /* First the version of Apache's whose behaviour it is: clients read it up to '-'. Some
             * know a server by the date alone, in the form that it had before 3.6. */
            .version = zkl_text("3.9.5-zklua-" ZKLUA_VERSION ", built on " ZKLUA_BUILT),
        },
        .store = {
            .allocator = zkl_machine_allocator,
            .files = group_reads ? &group_files : &zkl_posix_files,
            .data_directory = plan->memory ? NULL : cfg->data_directory,
            .log_directory = cfg->log_directory[0] != '\0' ? cfg->log_directory : NULL,
            .snapshot_count = cfg->snapshot_count < 2 ? 2 : (uint32_t)cfg->snapshot_count,
            .snapshot_bytes_max = times(cfg->snapshot_kib_max, 1024),
            .preallocate_bytes = times(cfg->preallocate_kib, 1024),
            .log_bytes_max = times(cfg->log_kib_max, 1024),
            .keeps_all = cfg->purge_interval_ms == 0,
            .snapshots_kept = cfg->snapshots_kept < 3 ? 3 : (uint32_t)cfg->snapshots_kept,
            .history_ms = cfg->history_ms,
            .history_bytes = cfg->history_bytes,
            .autocreate = cfg->autocreate,
            .needs_initialize = !cfg->db_autocreate,
            .omits_digest = !cfg->writes_digest,
            .compression = cfg->compression,
            .trust_empty_snapshot = cfg->trust_empty_snapshot,
            .is_member = is_member,
            .role = zkl_recovery_role(cfg),
            .seed = zkl_machine_seed(),
            .owner = owner,
            .keeps_records = plan->local.own_processes,
        },
        .trim = zkl_machine_trim,
        .group_reads = group_reads,
        .listen = plan->listen,
        .listen_count = plan->listen_count,
        .backlog = cfg->backlog,
        .purge_interval_ms = cfg->purge_interval_ms,
        .slow_sync_ms = cfg->slow_sync_ms,
        .local = plan->local,
        .before_signals = finish_waiting,
        .audit_file = cfg->audit ? audit_file : NULL,
        .audit_bytes_max = cfg->audit_bytes,
        .logins = zkl_cfg_logins_options(&cfg->logins),
        .tls = plan->tls.cert != NULL ? &plan->tls : NULL,
        .tls_at_every_port = cfg->tls.at_client_port,
        .handshakes_max = cfg->tls.handshakes_max > 0 ? (uint32_t)cfg->tls.handshakes_max : 0,
        .admin = plan->admin,
        .ensemble = is_member ? &ensemble : NULL,
        .client_binding = &reconfiguration.binding,
        .list_copier = reconfiguration.copier,
        .quorum_at_every_address = reconfiguration.on_every_address,
        .election_bind_attempts = cfg->election_bind_attempts,
        .quorum_tls =
            is_member && (quorum_tls.calls || quorum_tls.takes_plain) ? &quorum_tls : NULL,
        .quorum_sasl = zkl_cfg_quorum_sasl_options(&cfg->quorum_sasl),
        .explain = plan->explain,
    };
    int status = run(&options, user);
    free(reconfiguration.next);
    return status == 0 ? ZKL_EXIT_OK : ZKL_EXIT_FAILED;
}

/* The hooks of a start, which keep the record of its authentication settings. */
struct start {
    const struct zkl_plan *plan;
};

static void on_locked(void *user)
{
    const struct start *start = user;
    zkl_auth_demands_add(start->plan);
}

/* The plan's own hook reports success, and may redirect the log. */
static void on_ready(void *user)
{
    const struct start *start = user;
    const struct zkl_serve_local *local = &start->plan->local;
    char warnings[ZKL_AUTH_WARNINGS_SIZE];
    zkl_auth_demands_settle(start->plan, warnings);
    if (local->on_ready != NULL) local->on_ready(local->user);
    if (warnings[0] != '\0') zkl_log_report(ZKL_LOG_WARNING, "", warnings);
}

static int serve(const struct zkl_serve_options *planned, void *start)
{
    struct zkl_serve_options options = *planned;
    options.store.on_locked = on_locked;
    options.local.on_ready = on_ready;
    options.store.user = options.local.user = start;
    zkl_log_start_writer();
    int status = zkl_serve(&options);
    zkl_log_drain();
    return status;
}

/* Every start passes here. Most were checked before, but `restart` has stopped a server since. */
int zkl_plan_serve(const struct zkl_plan *plan)
{
    if (!zkl_auth_demands_check(plan)) return ZKL_EXIT_USAGE;
    return zkl_plan_run(plan, serve, &(struct start) { plan });
}

/* A trust store may list only the other members, and their lists may have another name for this one. */
static void on_credential(void *user, const struct zkl_credential *credential)
{
    int *status = user;
    if (credential->problem != NULL) {
        *status = zkl_fail("%s: %s", credential->use, credential->problem);
    } else if (credential->expired_list[0] != '\0') {
        *status = zkl_fail("%s: the revocation list (CRL) of %s has expired, so its certificates "
                           "would be rejected: replace the list in the trust store",
                           credential->use, credential->expired_list);
    } else if (credential->handshake != NULL && !credential->is_untrusted &&
               !credential->is_wrong_host) {
        *status = zkl_fail("%s: a member with these settings would reject this member: %s; replace "
                           "the certificates in %s, or correct the trust store",
                           credential->use, credential->handshake, credential->file);
    }
}

static int start_dry(const struct zkl_serve_options *options, void *)
{
    int status = ZKL_EXIT_OK;
    const struct zkl_tls_options *tls = options->tls;
    if (tls != NULL && tls->verify == ZKL_TLS_REQUIRED && tls->ca == NULL) {
        status = zkl_fail("client-tls: every TLS client would be rejected: set "
                          "ssl.trustStore.location, or ssl.clientAuth=none");
    }
    zkl_dry_start(options, &(struct zkl_dry_start_report) { on_credential, NULL, &status });
    return status;
}

int zkl_plan_check(const struct zkl_plan *plan)
{
    return zkl_plan_run(plan, start_dry, NULL);
}

void zkl_plan_http(struct zkl_plan *plan, const char *host, int port, unsigned topics)
{
    struct zkl_admin_options *admin = &plan->admin;
    char *address = plan->http[admin->port_count];
    bool bare_v6 = strchr(host, ':') != NULL && host[0] != '[';
    snprintf(address, sizeof plan->http[0], bare_v6 ? "[%s]:%d" : "%s:%d", host, port);
    for (size_t i = 0; i < admin->port_count; i++) {
        if (port == 0 || strcmp(admin->ports[i].address, address) != 0) continue;
        admin->ports[i].topics |= topics;
        return;
    }
    admin->ports[admin->port_count++] = (struct zkl_web_port) { .address = address, .topics = topics };
}

void zkl_plan_defaults(struct zkl_plan *plan)
{
    zkl_zoo_cfg_init_without_file(&plan->cfg);
}
