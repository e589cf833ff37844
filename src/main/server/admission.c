#define _DEFAULT_SOURCE /* explicit_bzero */

#include "main/server/admission.h"

#include <stdlib.h>
#include <string.h>

#include "base/saved_text.h"
#include "base/utf8.h"
#include "host/invisible.h"
#include "main/server/errors.h"
#include "server/access/identities.h"
#include "server/access/schemes.h"
#include "tls/digest.h"
#include "uv/clients/logins.h"
#include "uv/common/listen.h"
#include "zklua/sasl.h"

/* --- addresses -------------------------------------------------------------------- */

/* The first that other machines reach, where nothing is asked of them but a password at most: with TLS
 * they show certificates, or the password is hidden. NULL: there is none. */
static const char *open_address(const struct zkl_plan *plan)
{
    for (size_t i = 0; i < plan->listen_count; i++) {
        const char *address = plan->listen[i];
        bool guards = zkl_listen_address_is_secure(address) &&
                      (plan->users != NULL || plan->tls.verify == ZKL_TLS_REQUIRED);
        if (!guards && !zkl_listen_address_is_local(address)) return address;
    }
    return NULL;
}

/* --- users ------------------------------------------------------------------------ */

struct users {
    char *text, *end; /* as options have them */
    char *file;
    const char *algorithm;
    int count;
    bool is_full;
};

/* USER:PASSWORD becomes a line USER:HASH. */
static bool add_line(struct users *users, struct zkl_slice credentials)
{
    uint8_t hash[ZKL_DIGEST_SIZE_MAX];
    size_t size = zkl_digest(users->algorithm, credentials, hash);
    size_t user_size = zkl_digest_user(credentials).size + 1;
    if (size == 0) return false;
    memcpy(users->end, credentials.base, user_size);
    users->end += user_size;
    users->end += zkl_hash_to_base64(hash, size, (uint8_t *)users->end);
    *users->end++ = '\n';
    return true;
}

/* An option is user_NAME="PASSWORD" in a list of users too. */
static bool note_invisible(void *file, const char *module, const char *name, const char *value)
{
    (void)module;
    char found[ZKL_INVISIBLE_SIZE];
    bool is_user = strncmp(name, "user_", strlen("user_")) == 0;
    const char *shown = is_user ? name + strlen("user_") : name;
    if (zkl_invisible_find(zkl_text(shown), "", found))
        zkl_complain("note: %s: the name \"%s\" %s", (const char *)file, shown, found);
    if (zkl_invisible_find(zkl_text(value), "", found)) {
        zkl_complain("note: %s: the %s of %s %s", (const char *)file,
                     is_user ? "password" : "value", shown, found);
    }
    return true;
}

/* Trailing spaces may be part of the password or left by an editor, so both forms are accepted. */
static bool add_user(void *context, const char *module, const char *name, const char *password)
{
    struct users *users = context;
    note_invisible(users->file, module, name, password);
    const char *user = name + strlen("user_");
    char id[ZKL_USER_MAX];
    struct zkl_slice whole = { (const uint8_t *)id,
                               (size_t)snprintf(id, sizeof id, "%s:%s", user, password) };
    users->is_full = users->count == ZKL_USERS_MAX || whole.size >= sizeof id ||
                     !zkl_utf8_is_valid(whole) || !add_line(users, whole);
    if (!users->is_full) {
        struct zkl_slice trimmed = zkl_saved_text_trim(whole);
        bool has_password = trimmed.size > strlen(user) + 1;
        if (trimmed.size < whole.size && has_password) users->is_full = !add_line(users, trimmed);
    }
    users->count += !users->is_full;
    explicit_bzero(id, sizeof id);
    return !users->is_full;
}

/* NULL: `why` says what is wrong. */
static char *load_users(char *name, const char *algorithm, char why[ZKL_SASL_MESSAGE_SIZE])
{
    size_t capacity = (size_t)2 * ZKL_USERS_MAX * (ZKL_USER_MAX + ZKL_HASH_TEXT_MAX) + 1;
    struct users users = { .text = malloc(capacity), .file = name, .algorithm = algorithm };
    users.end = users.text;
    snprintf(why, ZKL_SASL_MESSAGE_SIZE, "out of memory");
    if (users.text != NULL && zkl_jaas_read_file(name, NULL, add_user, &users, why)) {
        *users.end = '\0';
        if (users.count > 0 && !users.is_full) return users.text;
        snprintf(why, ZKL_SASL_MESSAGE_SIZE,
                 users.is_full ? "%.300s: cannot add user %d: the limit is %d users, and each "
                                 "USER:PASSWORD must be valid UTF-8 and shorter than %d bytes"
                               : "%.300s contains no users: add a line digest:USER:PASSWORD",
                 name, users.count + 1, ZKL_USERS_MAX, ZKL_USER_MAX);
    }
    free(users.text);
    return NULL;
}

struct zkl_slice zkl_users_super(const char *users)
{
    static const char name[] = "super:";
    struct zkl_slice found = { NULL, 0 };
    while (users != NULL && *users != '\0') {
        size_t size = strcspn(users, "\n") + 1;
        if (strncmp(users, name, sizeof name - 1) == 0) { /* a user's lines are adjacent */
            if (found.size == 0) found.base = (const uint8_t *)users;
            found.size += size;
        }
        users += size;
    }
    return found;
}

/* Who is in that file may log in by SASL as well, where GNU SASL is there. */
static void offer_sasl(struct zkl_plan *plan)
{
    char why[ZKL_SASL_MESSAGE_SIZE];
    const struct zkl_logins_options options = { .file = plan->cfg.users_file, .section = "Server" };
    if (plan->cfg.logins.file[0] != '\0' || !zkl_logins_check(&options, why)) return;
    strcpy(plan->cfg.logins.file, plan->cfg.users_file);
    if (plan->cfg.logins.super_users[0] == '\0') strcpy(plan->cfg.logins.super_users, "super");
}

/* A JAAS file may be there for the members alone or, in JVM flags, for Java clients. */
static void drop_unused_jaas(struct zkl_zoo_cfg *cfg)
{
    const struct zkl_logins_options options = zkl_cfg_logins_options(&cfg->logins);
    bool is_wanted = cfg->logins.section[0] != '\0' || strstr(cfg->logins.schemes, "sasl") != NULL;
    bool is_for_members = cfg->quorum_sasl.file[0] != '\0';
    bool may_be_for_clients = options.file != NULL && cfg->logins.is_file_from_jvm;
    if (is_wanted || !(is_for_members || may_be_for_clients) || !zkl_logins_lack_section(&options))
        return;
    if (!is_for_members) {
        zkl_complain("note: %s has no section %s, so no client can authenticate with SASL",
                     options.file, options.section);
    }
    cfg->logins.file[0] = '\0';
}

/* Apache ZooKeeper starts with a section that defines no user, and fails every SASL authentication. */
static void drop_empty_jaas(struct zkl_cfg_logins *logins)
{
    const struct zkl_logins_options options = zkl_cfg_logins_options(logins);
    if (options.file == NULL || !logins->is_file_from_jvm || strcmp(logins->schemes, "sasl") == 0 ||
        !zkl_logins_lack_users(&options)) {
        return;
    }
    zkl_complain("note: %s defines neither users (user_NAME=\"PASSWORD\") nor a Krb5LoginModule in "
                 "section %s, so no client can authenticate with SASL",
                 options.file, options.section);
    logins->file[0] = '\0';
}

/* Whoever uses these files reports their other faults. */
static void note_invisible_credentials(struct zkl_zoo_cfg *cfg)
{
    char why[ZKL_SASL_MESSAGE_SIZE];
    char *jaas = cfg->logins.file, *quorum = cfg->quorum_sasl.file;
    if (jaas[0] != '\0') {
        const char *section = zkl_cfg_logins_options(&cfg->logins).section;
        (void)zkl_jaas_read_file(jaas, section, note_invisible, jaas, why);
    }
    if (quorum[0] == '\0') return;
    (void)zkl_jaas_read_file(quorum, cfg->quorum_sasl.server_section, note_invisible, quorum, why);
    (void)zkl_jaas_read_file(quorum, cfg->quorum_sasl.learner_section, note_invisible, quorum, why);
}

/* --- both ------------------------------------------------------------------------- */

int zkl_admission_plan(struct zkl_plan *plan, bool open)
{
    char why[ZKL_SASL_MESSAGE_SIZE];
    char *file = plan->cfg.users_file;
    const char *algorithm = plan->cfg.schemes.algorithm;
    if (file[0] != '\0' && (plan->users = load_users(file, algorithm, why)) == NULL) {
        zkl_complain("%s", why);
        return ZKL_EXIT_USAGE;
    }
    drop_unused_jaas(&plan->cfg);
    drop_empty_jaas(&plan->cfg.logins);
    note_invisible_credentials(&plan->cfg);
    if (plan->users != NULL) offer_sasl(plan);
    bool needs_certificate = plan->tls.cert != NULL && plan->tls.verify == ZKL_TLS_REQUIRED &&
                             open_address(plan) == NULL;
    plan->admin.hides_paths = plan->users != NULL || plan->cfg.logins.schemes[0] != '\0' ||
                              needs_certificate;
    const char *address = open ? NULL : open_address(plan);
    if (address == NULL) return ZKL_EXIT_OK;
    if (plan->users != NULL) {
        zkl_complain("note: passwords are sent to %s in plaintext; use --listen tls:... to "
                     "encrypt them",
                     address);
        return ZKL_EXIT_OK;
    }
    zkl_complain(
        "--listen %s: any client that can reach this host could read, change and delete "
        "all data.\n"
        "Choose how clients authenticate:\n"
        "  --password-file FILE  require a password. To create the file, run\n"
        "                        (umask 077; echo digest:app:$(openssl rand -hex 16) >FILE)\n"
        "                        Clients then authenticate with: zklua --auth @FILE\n"
        "  --listen tls:%s --cert FILE --ca FILE\n"
        "                        require a client certificate (mutual TLS)\n"
        "  --open                allow unauthenticated access, on a trusted network only",
        address, zkl_listen_address_is_secure(address) ? address + strlen("tls:") : address);
    return ZKL_EXIT_USAGE;
}

void zkl_admission_words(struct zkl_plan *plan)
{
    if (plan->users != NULL) return;
    for (size_t i = 0; i < plan->listen_count; i++) {
        if (!zkl_listen_address_is_local(plan->listen[i])) return;
    }
    strcpy(plan->cfg.commands,
           "conf,cons,dirs,dump,isro,mntr,rate,ruok,slow,srvr,stat,wchc,wchp,wchs");
}
