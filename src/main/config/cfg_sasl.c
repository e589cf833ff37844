/* Those keys of a zoo.cfg that are about who clients are, and who has to say it. */
#include <stdio.h>
#include <string.h>

#include "main/config/cfg_reader.h"
#include "main/config/cfg_redact.h"
#include "uv/common/name_rules.h"

/* superUser, superUser.1 and so on: each has one name. */
void zkl_cfg_super_user(struct zkl_cfg_reader *reader, const char *key, const char *value)
{
    char *names = reader->cfg->logins.super_users;
    size_t used = strlen(names), size = strlen(value);
    if (size == 0 || value[0] == '*' || strchr(value, ',') != NULL) {
        zkl_cfg_say(reader, ZKL_CFG_ERROR, "%s must be a single user name, not '%s'", key, value);
    } else if (used + 1 + size >= sizeof reader->cfg->logins.super_users) {
        zkl_cfg_say(reader, ZKL_CFG_ERROR,
                    "%s: too many superusers: together their names may "
                    "have at most %zu bytes",
                    key, sizeof reader->cfg->logins.super_users - 1);
    } else {
        if (used > 0) names[used++] = ',';
        memcpy(names + used, value, size + 1);
    }
}

static bool requires_sasl(const struct zkl_zoo_cfg *cfg)
{
    return cfg->logins.is_required;
}

/* Many have it in their files and believe in it; Apache's servers never look at it. */
void zkl_cfg_required_scheme(struct zkl_cfg_reader *reader, const char *key, const char *value)
{
    if (strcmp(value, "sasl") != 0) {
        zkl_cfg_say(reader, ZKL_CFG_ERROR,
                    "%s must be sasl, not '%s'; use enforce.auth.schemes "
                    "for other schemes",
                    key, value);
        return;
    }
    reader->cfg->logins.is_required = true;
    zkl_cfg_differ_if(reader, requires_sasl,
                      "requireClientAuthScheme=sasl is enforced: unauthenticated clients are "
                      "rejected. Apache ZooKeeper ignores this setting and accepts them",
                      "SASL authentication is not required: sessionRequireClientSASLAuth=false "
                      "takes precedence");
}

void zkl_cfg_name_rules(struct zkl_cfg_reader *reader, const char *key, const char *value)
{
    char *rules = reader->cfg->logins.name_rules;
    const char *wrong = zkl_name_rules_check(value);
    if (wrong != NULL) {
        zkl_cfg_say(reader, ZKL_CFG_ERROR, "%s %s", key, wrong);
    } else {
        /* An empty value is a list without rules, and so not the default. */
        snprintf(rules, sizeof reader->cfg->logins.name_rules, "%s",
                 value[0] != '\0' ? value : " ");
    }
}

void zkl_cfg_provider(struct zkl_cfg_reader *reader, const char *key, const char *value)
{
    const char *class = strrchr(value, '.');
    class = class != NULL ? class + 1 : value;
    if (strcmp(class, "X509AuthenticationProvider") == 0 ||
        strcmp(class, "IPAuthenticationProvider") == 0 ||
        strcmp(class, "DigestAuthenticationProvider") == 0) {
        return;
    }
    if (strcmp(class, "SASLAuthenticationProvider") == 0) {
        reader->cfg->logins.has_provider = true;
        return;
    }
    zkl_cfg_conclude(reader, ZKL_CFG_DIFFERS,
                     "%s is ignored: only the authentication schemes digest, ip, x509 and sasl are "
                     "supported",
                     key);
}

static void check_schemes(struct zkl_cfg_reader *reader, const char *schemes)
{
    static const char *const known[] = { "sasl", "digest", "x509", "ip" };
    size_t count = 0;
    for (const char *at = schemes + strspn(schemes, ", "); *at != '\0'; at += strspn(at, ", ")) {
        size_t size = strcspn(at, ", "), i = 0;
        while (i < 4 && (strlen(known[i]) != size || strncmp(known[i], at, size) != 0)) i++;
        if (i == 4) {
            bool is_plain = (size_t)(at - schemes) + size <= zkl_cfg_plain_size(schemes);
            zkl_cfg_say(reader, ZKL_CFG_ERROR,
                        "enforce.auth.schemes must list sasl, x509, digest or ip, not '%.*s'%s",
                        (int)(is_plain ? size : strlen(ZKL_HIDDEN)), is_plain ? at : ZKL_HIDDEN,
                        is_plain ? "" : " (" ZKL_HIDDEN_REASON ")");
            if (!is_plain) return;
        }
        count++;
        at += size;
    }
    if (count == 0) {
        zkl_cfg_say(reader, ZKL_CFG_ERROR,
                    "enforce.auth.enabled=true requires enforce.auth.schemes: list sasl, x509, "
                    "digest or ip");
    }
}

/* Java also takes the JAAS file as =PATH, which excludes its default files, and as a file: URL. */
static void unwrap_jaas_name(char *name)
{
    const char *path = name + (name[0] == '=');
    if (zkl_cfg_matches("file:*", path)) path += strlen("file:");
    if (path > name && zkl_cfg_matches("///*", path)) path += 2;
    memmove(name, path, strlen(path) + 1);
}

void zkl_cfg_check_logins(struct zkl_cfg_reader *reader)
{
    struct zkl_cfg_logins *logins = &reader->cfg->logins;
    unwrap_jaas_name(logins->file);
    if (logins->is_required) {
        strcpy(logins->schemes, "sasl");
    } else if (logins->is_enforced) {
        check_schemes(reader, logins->schemes);
    } else {
        logins->schemes[0] = '\0';
    }
    if (logins->file[0] != '\0') return;
    if (strcmp(logins->schemes, "sasl") == 0) {
        zkl_cfg_say(reader, ZKL_CFG_ERROR,
                    "SASL authentication is required but not configured: set "
                    "java.security.auth.login.config to the JAAS file that lists the users or "
                    "names the Kerberos keytab");
    } else if (logins->has_provider) {
        zkl_cfg_say(reader, ZKL_CFG_NOTE,
                    "SASL authentication is not configured: set java.security.auth.login.config "
                    "in this file (Apache ZooKeeper takes it as "
                    "-Djava.security.auth.login.config=FILE)");
    }
}

struct zkl_logins_options zkl_cfg_logins_options(const struct zkl_cfg_logins *logins)
{
    return (struct zkl_logins_options) {
        .file = logins->file[0] != '\0' ? logins->file : NULL,
        .section = logins->section[0] != '\0' ? logins->section : ZKL_SASL_SECTION_DEFAULT,
        .super_users = logins->super_users,
        .super_password = logins->super_password[0] != '\0' ? logins->super_password : NULL,
        .name_rules = logins->name_rules[0] != '\0' ? logins->name_rules : NULL,
        .removes_host = logins->removes_host,
        .removes_realm = logins->removes_realm,
    };
}
