/* See auth_demands.h. */
#define _POSIX_C_SOURCE 200809L /* what uv.h needs */

#include "main/server/auth_demands.h"

#include <stdarg.h>
#include <stdio.h>
#include <string.h>

#include "main/server/errors.h"

/* --- the demands -------------------------------------------------------------------------- */

enum state {
    REQUIRED,
    COVERED, /* another demand of the plan requires as much */
    ABSENT,
    UNUSED /* the plan does not serve what the demand protects */
};

static enum state sasl_by(const struct zkl_plan *plan, const char *key)
{
    if (plan->cfg.logins.is_required && zkl_zoo_cfg_has(&plan->cfg, key)) return REQUIRED;
    return strcmp(plan->cfg.logins.schemes, "sasl") == 0 ? COVERED : ABSENT;
}

static enum state session_sasl(const struct zkl_plan *plan)
{
    return sasl_by(plan, "sessionRequireClientSASLAuth");
}

static enum state scheme_sasl(const struct zkl_plan *plan)
{
    return sasl_by(plan, "requireClientAuthScheme");
}

static enum state listed_schemes(const struct zkl_plan *plan)
{
    if (plan->cfg.logins.is_required) return COVERED;
    return plan->cfg.logins.is_enforced ? REQUIRED : ABSENT;
}

static enum state passwords(const struct zkl_plan *plan)
{
    if (plan->users != NULL) return REQUIRED;
    return plan->cfg.logins.is_required ? COVERED : ABSENT;
}

static enum state certificates(const struct zkl_plan *plan)
{
    for (size_t i = 0; i < plan->listen_count; i++) {
        if (!zkl_listen_address_is_secure(plan->listen[i])) return ABSENT;
    }
    return plan->tls.cert != NULL && plan->tls.verify == ZKL_TLS_REQUIRED ? REQUIRED : ABSENT;
}

static enum state own_authority(const struct zkl_plan *plan)
{
    if (plan->tls.cert == NULL) return UNUSED;
    return plan->tls.ca != NULL && plan->tls.verify != ZKL_TLS_UNCHECKED ? REQUIRED : ABSENT;
}

static enum state client_names(const struct zkl_plan *plan)
{
    if (plan->tls.cert == NULL || plan->tls.verify == ZKL_TLS_UNCHECKED) return UNUSED;
    return plan->tls.asks_address ? REQUIRED : ABSENT;
}

static enum state admin_certificates(const struct zkl_plan *plan)
{
    const struct zkl_cfg_admin *admin = &plan->cfg.admin;
    if (admin->is_served)
        return admin->needs_certificate && admin->forces_https ? REQUIRED : ABSENT;
    return plan->cfg_name == NULL && plan->admin.port_count > 0 ? ABSENT : UNUSED; /* --http */
}

static enum state member_sasl(const struct zkl_plan *plan)
{
    if (!zkl_zoo_cfg_is_member(&plan->cfg)) return UNUSED;
    return plan->cfg.quorum_sasl.server_requires ? REQUIRED : ABSENT;
}

static enum state member_tls(const struct zkl_plan *plan)
{
    if (!zkl_zoo_cfg_is_member(&plan->cfg)) return UNUSED;
    return plan->cfg.quorum_tls.is_on ? REQUIRED : ABSENT;
}

#define FLAG(field) offsetof(struct zkl_zoo_cfg, field)
#define CLIENT_AUTH SIZE_MAX /* in place of a flag: ssl.clientAuth is not `need` */

static const struct demand {
    const char *key, *what;
    enum state (*state)(const struct zkl_plan *plan);
    const char *off_key, *off_value; /* the setting that drops it */
    size_t flag;                     /* the bool that is false with that setting */
} demands[] = {
    /* clang-format off */
    { "sessionRequireClientSASLAuth", "SASL authentication of clients", session_sasl,
      "sessionRequireClientSASLAuth", "false", FLAG(logins.is_required) },
    { "requireClientAuthScheme", "SASL authentication of clients", scheme_sasl,
      "sessionRequireClientSASLAuth", "false", FLAG(logins.is_required) },
    { "enforce.auth.enabled", "authentication by enforce.auth.schemes", listed_schemes,
      "enforce.auth.enabled", "false", FLAG(logins.is_enforced) },
    { "digestUsersFile", "a user of the password file", passwords,
      "enforce.auth.enabled", "false", FLAG(logins.is_enforced) },
    { "secureClientPort", "a certificate from every client", certificates,
      "ssl.clientAuth", "want", CLIENT_AUTH },
    { "ssl.trustStore.location", "client certificates from its own trust store", own_authority,
      "ssl.clientAuth", "none", CLIENT_AUTH },
    { "ssl.clientHostnameVerification", "client certificates that name the client's host", client_names,
      "ssl.clientHostnameVerification", "false", FLAG(tls.asks_address) },
    { "admin.needClientAuth", "a client certificate for the HTTP API", admin_certificates,
      "admin.needClientAuth", "false", FLAG(admin.needs_certificate) },
    { "quorum.auth.serverRequireSasl", "SASL authentication of members", member_sasl,
      "quorum.auth.serverRequireSasl", "false", FLAG(quorum_sasl.server_requires) },
    { "sslQuorum", "TLS between members", member_tls,
      "sslQuorum", "false", FLAG(quorum_tls.is_on) },
    /* clang-format on */
};

enum { DEMAND_COUNT = sizeof demands / sizeof demands[0] };
_Static_assert((int)DEMAND_COUNT <= (int)ZKL_AUTH_ENTRIES_MAX, "an entry for each");

static bool is_turned_off(const struct zkl_plan *plan, const struct demand *demand)
{
    if (!zkl_zoo_cfg_has(&plan->cfg, demand->off_key)) return false;
    if (demand->flag != CLIENT_AUTH) return !*((const bool *)&plan->cfg + demand->flag);
    enum zkl_tls_verify verify = plan->cfg.tls.files.verify;
    return verify == ZKL_TLS_UNCHECKED ||
           (verify == ZKL_TLS_WANTED && strcmp(demand->off_value, "want") == 0);
}

const char *zkl_auth_demand_key(size_t index)
{
    return index < DEMAND_COUNT ? demands[index].key : NULL;
}

bool zkl_auth_demand_is_unmet(const struct zkl_plan *plan, const char *key)
{
    for (const struct demand *demand = demands; demand < demands + DEMAND_COUNT; demand++) {
        if (strcmp(demand->key, key) != 0 || demand->state(plan) != ABSENT) continue;
        /* A TLS port alone requires nothing, and with ssl.clientAuth=none a trust store does not. */
        if (demand->flag == CLIENT_AUTH)
            return demand->state != certificates && !is_turned_off(plan, demand);
        return !zkl_zoo_cfg_has(&plan->cfg, key) || is_turned_off(plan, demand);
    }
    return false;
}

bool zkl_auth_is_required(const struct zkl_plan *plan)
{
    return plan->users != NULL || listed_schemes(plan) != ABSENT || certificates(plan) == REQUIRED;
}

/* --- their entries ------------------------------------------------------------------------ */

static const char *const scheme_names[] = { "sasl", "x509", "digest", "ip" };
enum { SCHEME_COUNT = sizeof scheme_names / sizeof scheme_names[0] };

/* The list was checked, and no name contains another. */
static void describe_schemes(const char *list, char text[ZKL_AUTH_WORD_SIZE])
{
    int size = 0;
    for (size_t i = 0; i < SCHEME_COUNT; i++) {
        if (strstr(list, scheme_names[i]) == NULL) continue;
        size += snprintf(text + size, (size_t)(ZKL_AUTH_WORD_SIZE - size), "%s%s",
                         size > 0 ? "," : "", scheme_names[i]);
    }
}

static bool is_wider(const char *schemes, const char *before)
{
    for (size_t i = 0; i < SCHEME_COUNT; i++) {
        if (strstr(schemes, scheme_names[i]) != NULL && strstr(before, scheme_names[i]) == NULL)
            return true;
    }
    return false;
}

static void make_entry(const struct zkl_plan *plan, const struct demand *demand,
                       struct zkl_auth_entry *entry)
{
    snprintf(entry->key, sizeof entry->key, "%s", demand->key);
    strcpy(entry->detail, is_turned_off(plan, demand) ? ZKL_AUTH_DESPITE_OFF : "-");
    if (demand->state == listed_schemes) describe_schemes(plan->cfg.logins.schemes, entry->detail);
}

static bool was_required_despite_off(const struct zkl_auth_entry *entry)
{
    return strcmp(entry->detail, ZKL_AUTH_DESPITE_OFF) == 0;
}

static const struct zkl_auth_entry *find_entry(const struct zkl_auth_record *record,
                                               const char *key)
{
    for (size_t i = 0; i < record->count; i++) {
        if (strcmp(record->entries[i].key, key) == 0) return &record->entries[i];
    }
    return NULL;
}

/* Returns NULL, or why the record cannot be used. */
static const char *read_record(const struct zkl_plan *plan, struct zkl_auth_record *record)
{
    const char *why = zkl_auth_record_read(plan->cfg.data_directory, record);
    size_t known = 0;
    for (size_t i = 0; i < DEMAND_COUNT; i++) known += find_entry(record, demands[i].key) != NULL;
    return why != NULL || known == record->count ? why : "it has a setting of a later release";
}

/* The server of `local:` serves only the user who owns the files. */
static bool has_record(const struct zkl_plan *plan)
{
    return !plan->memory && !plan->local.own_processes;
}

/* --- a recorded demand and this start ----------------------------------------------------- */

enum fate { MET, KEPT, TURNED_OFF, MISSING };

static enum fate judge(const struct zkl_plan *plan, const struct demand *demand,
                       const struct zkl_auth_entry *entry)
{
    enum state state = demand->state(plan);
    if (state == REQUIRED || state == COVERED) return MET;
    if (is_turned_off(plan, demand) && !was_required_despite_off(entry)) return TURNED_OFF;
    return state == UNUSED ? KEPT : MISSING;
}

/* The port may come from a server.N line, without the key. */
static const char *setting_of(const struct demand *demand)
{
    if (demand->state == passwords) return "digestUsersFile or --password-file";
    if (demand->state == own_authority) return "ssl.trustStore.location or --ca";
    return demand->state == certificates ? "TLS on every client port" : demand->key;
}

static bool refuse(const struct zkl_plan *plan, const struct demand *demand,
                   const struct zkl_auth_entry *entry)
{
    char by_key[256] = "";
    const char *directory = plan->cfg.data_directory;
    if (plan->cfg_name != NULL && !was_required_despite_off(entry)) {
        snprintf(by_key, sizeof by_key,
                 ", or start once with %s=%s in zoo.cfg or a container's ZOO_CFG_EXTRA",
                 demand->off_key, demand->off_value);
    }
    return zkl_complain("%s was served with %s, but this start does not require %s: restore the "
                        "setting, JVM flag or option that did. To drop the requirement on purpose, "
                        "remove %s/" ZKL_AUTH_RECORD_NAME "%s",
                        directory, setting_of(demand), demand->what, directory, by_key);
}

bool zkl_auth_demands_check(const struct zkl_plan *plan)
{
    struct zkl_auth_record record;
    bool is_met = true;
    if (!has_record(plan)) return true;
    const char *why = read_record(plan, &record);
    if (why != NULL) return zkl_complain(ZKL_AUTH_RECORD_UNUSABLE, plan->cfg.data_directory, why);
    for (const struct demand *demand = demands; demand < demands + DEMAND_COUNT; demand++) {
        const struct zkl_auth_entry *entry = find_entry(&record, demand->key);
        if (entry != NULL && judge(plan, demand, entry) == MISSING)
            is_met = refuse(plan, demand, entry);
    }
    return is_met;
}

/* --- changing the record ------------------------------------------------------------------ */

__attribute__((format(printf, 2, 3))) static void warn(char *warnings, const char *format, ...)
{
    size_t used = strlen(warnings);
    va_list arguments;
    if (used > 0 && used + 1 < ZKL_AUTH_WARNINGS_SIZE) warnings[used++] = '\n';
    va_start(arguments, format);
    vsnprintf(warnings + used, ZKL_AUTH_WARNINGS_SIZE - used, format, arguments);
    va_end(arguments);
}

static bool is_same(const struct zkl_auth_entry *a, const struct zkl_auth_entry *b)
{
    if (a == NULL || b == NULL) return a == b;
    return strcmp(a->detail, b->detail) == 0;
}

/* Returns the entry that a successful start leaves: `old`, `own` or NULL. */
static const struct zkl_auth_entry *settle(const struct zkl_plan *plan, const struct demand *demand,
                                           const struct zkl_auth_entry *old,
                                           const struct zkl_auth_entry *own, char *warnings)
{
    enum fate fate = old != NULL ? judge(plan, demand, old) : MET;
    if (fate == KEPT || fate == MISSING) return old;
    if (fate == TURNED_OFF) {
        warn(warnings, "this server no longer requires %s: dropped by the setting %s", demand->what,
             demand->off_key);
    } else if (old != NULL && own != NULL && is_wider(own->detail, old->detail)) {
        warn(warnings, "enforce.auth.schemes now accepts %s; an earlier start accepted only %s",
             own->detail, old->detail);
    }
    return own;
}

/* A server that enforces its demands is not stopped because it cannot record them. */
static void update(const struct zkl_plan *plan, bool has_started, char *warnings)
{
    struct zkl_auth_record before, after;
    struct zkl_auth_entry made;
    bool has_changed = false;
    warnings[0] = '\0';
    if (!has_record(plan)) return;
    const char *why = read_record(plan, &before);
    after.count = 0;
    for (size_t i = 0; why == NULL && i < DEMAND_COUNT; i++) {
        const struct demand *demand = &demands[i];
        const struct zkl_auth_entry *old = find_entry(&before, demand->key), *own = NULL,
                                    *next = old;
        if (demand->state(plan) == REQUIRED) {
            make_entry(plan, demand, &made);
            own = &made;
        }
        if (has_started) {
            next = settle(plan, demand, old, own, warnings);
        } else if (old == NULL) {
            next = own;
        }
        has_changed = has_changed || !is_same(old, next);
        if (next != NULL) after.entries[after.count++] = *next;
    }
    int status = has_changed ? zkl_auth_record_write(plan->cfg.data_directory, &after) : 0;
    if (why == NULL && status == 0) return;
    warn(warnings,
         "cannot update %s/" ZKL_AUTH_RECORD_NAME ": %s; correct that and restart, or the "
         "next start is not compared with the authentication settings of this one",
         plan->cfg.data_directory, why != NULL ? why : strerror(-status));
}

void zkl_auth_demands_add(const struct zkl_plan *plan)
{
    char unused[ZKL_AUTH_WARNINGS_SIZE]; /* zkl_auth_demands_settle tries again, and reports */
    update(plan, false, unused);
}

void zkl_auth_demands_settle(const struct zkl_plan *plan, char warnings[ZKL_AUTH_WARNINGS_SIZE])
{
    update(plan, true, warnings);
}
