/* What a server is told by a zoo.cfg of Apache's, in its names and with its defaults.
 *
 * Settings come from the file and from JVM properties. Each is applied, ignored or refused: cfg_keys.c
 * has the catalogue, and cfg_sources.c the precedence. */
#ifndef ZKLUA_MAIN_ZOO_CFG_H
#define ZKLUA_MAIN_ZOO_CFG_H

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

#include "main/config/server_line.h"
#include "store/store.h"
#include "uv/clients/logins.h"
#include "uv/peers/member_sasl.h"
#include "zklua/ensemble.h"
#include "zklua/tls.h"

#define ZKL_ZOO_CFG_SIZE_MAX (1024 * 1024)
#define ZKL_ZOO_CFG_PATH_MAX 4096
#define ZKL_ZOO_CFG_LIST_MAX 1024 /* a list of words, an address, a digest */
#define ZKL_CFG_KEYS_MAX 512      /* rows of the catalogue */

#define ZKL_SASL_SECTION_DEFAULT "Server"
#define ZKL_AUDIT_BYTES_MIN (1024 * 1024)

/* What clients and members each have for themselves: cfg_tls.c. */
struct zkl_cfg_tls_files {
    enum zkl_tls_verify verify;
    char cert[ZKL_ZOO_CFG_PATH_MAX], ca[ZKL_ZOO_CFG_PATH_MAX];
    char password[ZKL_ZOO_CFG_LIST_MAX], ca_password[ZKL_ZOO_CFG_LIST_MAX];
    char password_file[ZKL_ZOO_CFG_PATH_MAX], ca_password_file[ZKL_ZOO_CFG_PATH_MAX];
    char ciphers[ZKL_ZOO_CFG_PATH_MAX];
    int32_t protocol, enabled_protocol; /* as in zklua/tls.h; the second counts, if there is one */
};

/* TLS for clients. */
struct zkl_cfg_tls {
    char address[ZKL_ZOO_CFG_LIST_MAX]; /* "": every address */
    int32_t port;                       /* -1: none of its own */
    bool at_client_port;                /* which also takes who does without */
    bool lacks_key;                     /* so secureClientPort is set, but `port` is -1 */
    bool asks_address;
    struct zkl_cfg_tls_files files;
    int32_t handshakes_max; /* <= 0: the usual one */
    char super_subject[ZKL_ZOO_CFG_LIST_MAX];
};

/* TLS between members. */
struct zkl_cfg_quorum_tls {
    bool is_on;       /* others are called with it */
    bool takes_plain; /* who calls may do with it or without */
    bool checks_names, checks_callers;
    struct zkl_cfg_tls_files files;
};

/* SASL between members: cfg_quorum_sasl.c. */
struct zkl_cfg_quorum_sasl {
    bool is_on, learner_requires, server_requires;
    char server_section[ZKL_ZOO_CFG_LIST_MAX], learner_section[ZKL_ZOO_CFG_LIST_MAX];
    char service_principal[ZKL_ZOO_CFG_LIST_MAX];
    char file[ZKL_ZOO_CFG_PATH_MAX]; /* JAAS; "": it is off, or the server is standalone */
};

/* Who clients are: cfg_sasl.c. */
struct zkl_cfg_logins {
    char file[ZKL_ZOO_CFG_PATH_MAX];        /* "": nobody logs in by SASL */
    char section[ZKL_ZOO_CFG_LIST_MAX];     /* of it; "": Server */
    char super_users[ZKL_ZOO_CFG_LIST_MAX]; /* with commas between them */
    char super_password[ZKL_ZOO_CFG_LIST_MAX]; /* "": that in the file */
    char name_rules[ZKL_ZOO_CFG_PATH_MAX];     /* uv/common/name_rules.h; "": DEFAULT */
    char kerberos_file[ZKL_ZOO_CFG_PATH_MAX];  /* krb5.conf; "": the system's */
    bool is_file_from_jvm;
    bool removes_host, removes_realm;
    bool has_provider;                      /* a line says that SASL is to be served */
    bool is_required, is_enforced;
    char schemes[ZKL_ZOO_CFG_LIST_MAX];     /* of which every client has to have one; "": none */
};

/* HTTP for administrators: cfg_http.c. */
struct zkl_cfg_admin {
    bool is_enabled, is_served;
    bool forces_https, adds_https, needs_certificate; /* with the files of quorum_tls */
    char address[ZKL_ZOO_CFG_LIST_MAX]; /* "": every address */
    bool serves_snapshots;
    int32_t port, idle_ms, snapshot_interval_ms;
    char path[64]; /* of commands */
};

/* /metrics, likewise. */
struct zkl_cfg_metrics {
    bool is_served, tells_process;
    char address[ZKL_ZOO_CFG_LIST_MAX]; /* "": every address */
    int32_t port;
};

/* The authentication schemes `digest` and `ensemble`. */
struct zkl_cfg_schemes {
    char algorithm[64];                        /* tls/digest.h; "": SHA-1 */
    char ensemble_names[ZKL_ZOO_CFG_LIST_MAX]; /* "": not set */
    bool digest_is_disabled;
    bool has_digest_provider, has_ensemble_provider; /* named by an authProvider.N */
};

/* Returns the bits of enum zkl_scheme that these settings turn on. */
uint32_t zkl_cfg_scheme_flags(const struct zkl_cfg_schemes *schemes);

struct zkl_zoo_cfg {
    char data_directory[ZKL_ZOO_CFG_PATH_MAX];
    char log_directory[ZKL_ZOO_CFG_PATH_MAX];  /* "": with the data */
    char client_address[ZKL_ZOO_CFG_LIST_MAX]; /* "": every address */
    int32_t client_port;                       /* -1: not set */
    int32_t backlog;                                        /* -1: the usual one */
    int32_t tick_time_ms, session_timeout_min_ms, session_timeout_max_ms; /* -1: by the tick */
    int32_t connections_per_address, connections;           /* 0: no limit */
    int32_t snapshot_count, snapshots_kept;
    int64_t snapshot_kib_max, preallocate_kib, log_kib_max; /* <= 0: none */
    int64_t purge_interval_ms;                              /* 0: nothing is removed, ever */
    int64_t history_ms, history_bytes;                      /* as in store/store.h */
    int32_t slow_sync_ms, slow_request_ms, outstanding, request_size_max;
    int64_t memory_mib_max;                                 /* 0: none */
    bool autocreate, db_autocreate, trust_empty_snapshot;
    bool ttl_353, logs_session_paths, logs_multi_create2, writes_digest, early_pings;
    enum zkl_compression compression; /* of snapshots */
    int32_t data_file_mode;           /* 0600 or 0640 */
    int32_t multi_read_max; /* jute.maxbuffer, even above ZKL_REQUEST_SIZE_LIMIT; 0: not set */
    int32_t txn_extra_size; /* jute.maxbuffer.extrasize; 0: not set */
    bool local_sessions, upgrades_local_sessions;
    bool ttl_nodes, enforce_quota, skip_acl, reconfig_enabled;
    bool apache_passwords;
    int32_t reap_interval_ms, reap_per_minute, container_unused_ms;
    char commands[ZKL_ZOO_CFG_LIST_MAX + sizeof ",isro"]; /* which read-only mode adds */
    char super_digest[ZKL_ZOO_CFG_LIST_MAX];
    char users_file[ZKL_ZOO_CFG_PATH_MAX]; /* admission.h; "": none */
    bool has_value[ZKL_CFG_KEYS_MAX];      /* by row of the catalogue */
    int secret_line; /* the last that is one itself, 0: none */
    bool audit;
    char audit_file[ZKL_ZOO_CFG_PATH_MAX]; /* "": ZKL_AUDIT_NAME with the data */
    int64_t audit_bytes;                   /* of it and its older ones */
    struct zkl_cfg_tls tls;
    struct zkl_cfg_quorum_tls quorum_tls;
    struct zkl_cfg_quorum_sasl quorum_sasl;
    struct zkl_cfg_logins logins;
    struct zkl_cfg_schemes schemes;
    struct zkl_cfg_admin admin;
    struct zkl_cfg_metrics metrics;
    bool standalone_enabled;
    bool quorum_on_all;
    bool read_only_mode;
    int32_t election_bind_attempts; /* 0: unlimited; < 0: the default */
    int32_t observer_master_port;   /* 0: none */
    int32_t init_limit, sync_limit; /* ticks; 0: the usual ones */
    int32_t failover_delay_ms;      /* 0: no early failover; -1: the default */
    char peer_type[16];             /* "": not set */
    size_t server_count;            /* server.N lines */
    struct zkl_server_line servers[ZKL_MEMBERS_MAX];
    char dynamic_file[ZKL_ZOO_CFG_PATH_MAX]; /* which has those lines; "": zoo.cfg itself */
    int64_t list_version; /* the lines replace the ensemble's lists up to this version */
    int64_t own_id; /* membership.h: the line that is ours */
};

/* What is served by it, which points into `tls`; without `cert`: nothing. */
struct zkl_tls_options zkl_cfg_tls_options(const struct zkl_zoo_cfg *cfg);
/* The same for the HTTP API. */
struct zkl_tls_options zkl_cfg_admin_tls_options(const struct zkl_zoo_cfg *cfg);
/* The same between members (uv/peers/members.h). `hosts` has room for all, and one more. */
struct zkl_quorum_tls zkl_cfg_quorum_tls_options(const struct zkl_zoo_cfg *cfg, const char **hosts);
/* Points into `sasl`. */
struct zkl_quorum_sasl zkl_cfg_quorum_sasl_options(const struct zkl_cfg_quorum_sasl *sasl);
/* Points into `logins`. */
struct zkl_logins_options zkl_cfg_logins_options(const struct zkl_cfg_logins *logins);

/* An empty value, as a template leaves it, sets nothing. */
bool zkl_zoo_cfg_has(const struct zkl_zoo_cfg *cfg, const char *key);

/* Apache's defaults. */
void zkl_zoo_cfg_init(struct zkl_zoo_cfg *cfg);
/* The defaults of a server that is configured by options. */
void zkl_zoo_cfg_init_without_file(struct zkl_zoo_cfg *cfg);

/* Set how long, and in how much room, what no start needs is kept: NULL, or what is wrong. */
const char *zkl_history_time(struct zkl_zoo_cfg *cfg, const char *value);
const char *zkl_history_size(struct zkl_zoo_cfg *cfg, const char *value);

enum zkl_cfg_level {
    ZKL_CFG_NOTE, /* passed over, and why */
    ZKL_CFG_ERROR
};
/* Whether it is a member of an ensemble: more than one line server.N, or the wish to be one. */
static inline bool zkl_zoo_cfg_is_member(const struct zkl_zoo_cfg *cfg)
{
    return cfg->server_count > 1 || (cfg->server_count == 1 && !cfg->standalone_enabled);
}

/* What there is to say about a line; 0 is the file as a whole. */
typedef void zkl_cfg_tell_fn(void *user, enum zkl_cfg_level level, int line, const char *text);

/* -DNAME=VALUE. `origin` says in messages where it was set, such as "SERVER_JVMFLAGS". */
struct zkl_jvm_property {
    const char *name, *value, *origin;
};

/* In the order of the command line. */
struct zkl_jvm_properties {
    const struct zkl_jvm_property *all;
    size_t count;
};

/* From the least to the most serious. */
enum zkl_cfg_outcome {
    ZKL_CFG_APPLIED,
    ZKL_CFG_IGNORED,
    ZKL_CFG_DIFFERS, /* the server starts, but the setting means something else than in Apache */
    ZKL_CFG_REFUSED
};

/* What became of a line or a JVM property; or a finding about several of them. */
struct zkl_cfg_setting {
    const char *name;   /* as written; "": a finding */
    const char *value;  /* NULL: it may be a secret, or there is none */
    const char *origin; /* NULL: zoo.cfg; else the dynamic file, or the origin of a property */
    int line;           /* 0: none */
    enum zkl_cfg_outcome outcome;
    const char *why;               /* may be "" */
    uint32_t possible_differences; /* see cfg_differences.h */
};

/* The setting and its texts are valid only during the call. */
typedef void zkl_cfg_report_fn(void *user, const struct zkl_cfg_setting *setting);

struct zkl_cfg_input {
    char *text; /* zoo.cfg; it is changed, and has room for one byte behind `size` */
    size_t size;
    struct zkl_jvm_properties jvm;
    zkl_cfg_tell_fn *tell;     /* gets the notes and errors that a start prints; may be NULL */
    zkl_cfg_report_fn *report; /* gets every setting and finding; may be NULL */
    void *user;
};

/* Reports every error, not just the first; true: there was none. */
bool zkl_zoo_cfg_read(struct zkl_zoo_cfg *cfg, const struct zkl_cfg_input *input);
/* Reads only the member list and the keys that decide which list applies, and opens no file but
 * dynamicConfigFile. true: these have no error. */
bool zkl_zoo_cfg_read_members(struct zkl_zoo_cfg *cfg, const struct zkl_cfg_input *input);
/* Whether a server would start with this text as its dynamicConfigFile. */
bool zkl_zoo_cfg_accepts_members(struct zkl_slice members);

#endif
