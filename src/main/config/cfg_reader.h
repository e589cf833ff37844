/* A zoo.cfg while it is read: for the files that know its keys. */
#ifndef ZKLUA_MAIN_CFG_READER_H
#define ZKLUA_MAIN_CFG_READER_H

#include "ensemble/membership/groups.h"
#include "main/config/zoo_cfg.h"

#define ZKL_CFG_INVALID_PORT (-1) /* of an HTTP server: an error only if that is served */

/* Where a setting stands, the strongest source first. */
enum zkl_cfg_source {
    ZKL_CFG_FROM_FILE,
    ZKL_CFG_FROM_JVM,
    ZKL_CFG_FROM_PREFIXED /* in the file, as zookeeper.KEY */
};

struct zkl_cfg_seen {
    bool is_set, is_from_jvm;
};

#define ZKL_CFG_DEFERRED_MAX 32 /* more than there are keys that call zkl_cfg_refuse_if */

typedef bool zkl_cfg_condition(const struct zkl_zoo_cfg *cfg);

/* A setting whose outcome depends on the others. */
struct zkl_cfg_deferred {
    struct zkl_cfg_setting setting;
    enum zkl_cfg_source source;
    bool only_differs; /* `refusal` is the note of zkl_cfg_differ_if */
    zkl_cfg_condition *is_used;
    const char *refusal, *unused;
};

struct zkl_cfg_reader {
    struct zkl_zoo_cfg *cfg;
    const struct zkl_cfg_input *input;
    struct zkl_slice original;          /* the file that is being read, before it was parsed */
    struct zkl_cfg_setting *setting;    /* being read; NULL during the cross-checks */
    char why[2 * ZKL_ZOO_CFG_LIST_MAX]; /* of that setting */
    const char *value;                  /* of that setting, to redact messages; or NULL */
    const char *why_hidden;             /* for a message that hides part of `value` */
    const struct zkl_cfg_key *row;      /* of that setting, while its value is parsed */
    enum zkl_cfg_source source;
    bool is_lenient;    /* Apache does not read this setting: a bad value is only a note */
    int line;           /* 0: a JVM property, or the configuration as a whole */
    const char *file;   /* which `line` is in; NULL: zoo.cfg */
    bool skips_members; /* of zoo.cfg, because it has dynamicConfigFile */
    bool only_members;  /* see zkl_zoo_cfg_read_members */
    int errors;
    struct zkl_cfg_deferred deferred[ZKL_CFG_DEFERRED_MAX];
    size_t deferred_count;
    struct zkl_cfg_seen seen[ZKL_CFG_KEYS_MAX]; /* by row of the catalogue */
    struct zkl_groups groups;
};

/* A key with rules of its own. */
typedef void zkl_cfg_key_fn(struct zkl_cfg_reader *reader, const char *key, const char *value);

/* cfg_reader.c */
__attribute__((format(printf, 3, 4)))
void zkl_cfg_say(struct zkl_cfg_reader *reader, enum zkl_cfg_level level, const char *format, ...);
/* Prints a note, and gives the setting this outcome. */
__attribute__((format(printf, 3, 4))) void zkl_cfg_conclude(struct zkl_cfg_reader *reader,
                                                            enum zkl_cfg_outcome outcome,
                                                            const char *format, ...);
/* Gives the setting this outcome, unless it has a more serious one. Prints nothing. */
void zkl_cfg_record(struct zkl_cfg_reader *reader, enum zkl_cfg_outcome outcome, const char *why);
/* Refuses the setting if `is_used` holds once all are read, and otherwise ignores it
 * because of `unused`. Both texts are literals. */
void zkl_cfg_refuse_if(struct zkl_cfg_reader *reader, zkl_cfg_condition *is_used,
                       const char *refusal, const char *unused);
/* The same for a setting that differs from Apache ZooKeeper if it is used. */
void zkl_cfg_differ_if(struct zkl_cfg_reader *reader, zkl_cfg_condition *is_used, const char *note,
                       const char *unused);
/* Whether `name` equals `pattern`, or has its prefix if that ends in '*'. */
bool zkl_cfg_matches(const char *pattern, const char *name);
/* A whole number in decimal, as Java's Integer.parseInt takes it. */
bool zkl_cfg_whole(const char *text, int64_t *number);

/* cfg_keys.c. `name` is in the catalogue. A refused setting counts as set. */
bool zkl_cfg_is_set(const struct zkl_cfg_reader *reader, const char *name);
/* Whether a JVM property has the value that counts. */
bool zkl_cfg_is_from_jvm(const struct zkl_cfg_reader *reader, const char *name);

/* cfg_reader.c. Reports a bad value. */
void zkl_cfg_read_text(struct zkl_cfg_reader *reader, const char *key, const char *value, char *to,
                       size_t size);
/* What to append to a message about a value that has quotes or a comment; otherwise "". */
const char *zkl_cfg_hint(const char *value);

/* cfg_special.c */
zkl_cfg_key_fn zkl_cfg_request_size, zkl_cfg_force_sync, zkl_cfg_compression,
    zkl_cfg_session_password, zkl_cfg_words, zkl_cfg_super_digest, zkl_cfg_data_file_mode;

/* cfg_settings.c: decides and reports the settings given to zkl_cfg_refuse_if. */
void zkl_cfg_decide_deferred(struct zkl_cfg_reader *reader);

/* cfg_unsupported.c */
zkl_cfg_key_fn zkl_cfg_tls_revocations, zkl_cfg_tls_supplier, zkl_cfg_tls_provider,
    zkl_cfg_java_trust_store, zkl_cfg_oracle, zkl_cfg_failed_logins, zkl_cfg_any_sasl_user,
    zkl_cfg_multi_address;
zkl_cfg_condition zkl_cfg_has_client_tls, zkl_cfg_has_quorum_tls;
size_t zkl_cfg_voter_count(const struct zkl_zoo_cfg *cfg);

/* cfg_checks.c */
void zkl_cfg_check_whole(struct zkl_cfg_reader *reader);

/* cfg_kept.c */
zkl_cfg_key_fn zkl_cfg_purge_interval, zkl_cfg_history, zkl_cfg_history_size, zkl_cfg_audit_size;

/* cfg_http.c */
zkl_cfg_key_fn zkl_cfg_command_path, zkl_cfg_metrics_class, zkl_cfg_snapshot_interval,
    zkl_cfg_restore_command, zkl_cfg_forwarded_for;
/* `is_named`: a line says where it is to be, or that it is. */
void zkl_cfg_check_admin(struct zkl_cfg_reader *reader, bool is_named);

/* cfg_tls.c */
zkl_cfg_key_fn zkl_cfg_tls_versions, zkl_cfg_tls_client_auth;
void zkl_cfg_check_tls(struct zkl_cfg_reader *reader);

/* cfg_quorum_sasl.c */
void zkl_cfg_check_quorum_sasl(struct zkl_cfg_reader *reader);

/* cfg_sasl.c */
zkl_cfg_key_fn zkl_cfg_super_user, zkl_cfg_required_scheme, zkl_cfg_name_rules,
    zkl_cfg_provider;
void zkl_cfg_check_logins(struct zkl_cfg_reader *reader);

/* cfg_schemes.c */
zkl_cfg_key_fn zkl_cfg_digest_algorithm, zkl_cfg_digest_provider, zkl_cfg_ensemble_names;
zkl_cfg_key_fn zkl_cfg_scheme_provider; /* passes other classes on to zkl_cfg_provider */
void zkl_cfg_check_schemes(struct zkl_cfg_reader *reader);

/* cfg_groups.c */
zkl_cfg_key_fn zkl_cfg_group, zkl_cfg_weight;
/* Gives each server its group and weight, after all lines are read. */
void zkl_cfg_assign_groups(struct zkl_cfg_reader *reader);

/* cfg_members.c */
zkl_cfg_key_fn zkl_cfg_server, zkl_cfg_peer_type, zkl_cfg_election, zkl_cfg_list_version;
/* What no line shows alone. */
void zkl_cfg_check_members(struct zkl_cfg_reader *reader);

#endif
