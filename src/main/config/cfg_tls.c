/* Those keys of a zoo.cfg that are about TLS, for clients (ssl.*) and between members (ssl.quorum.*). */
#define _POSIX_C_SOURCE 200809L /* what uv.h needs */

#include <stdio.h>
#include <string.h>
#include <strings.h>

#include "host/input_file.h"
#include "main/config/cfg_file.h"
#include "main/config/cfg_reader.h"
#include "main/config/client_address.h"
#include "main/config/cfg_redact.h"
#include "tls/saved_files.h"
#include "uv/peers/members.h"
#include "zklua/sasl.h"

static bool is_quorum(const char *key)
{
    return strncmp(key, "ssl.quorum.", strlen("ssl.quorum.")) == 0;
}

/* Of whom the key is. */
static struct zkl_cfg_tls_files *files_of(struct zkl_cfg_reader *reader, const char *key)
{
    return is_quorum(key) ? &reader->cfg->quorum_tls.files : &reader->cfg->tls.files;
}

/* The lowest of them counts: what is newer is spoken, too. */
void zkl_cfg_tls_versions(struct zkl_cfg_reader *reader, const char *key, const char *value)
{
    static const struct {
        const char *name;
        int32_t number;
    } versions[] = {
        { "TLSv1", 10 },
        { "TLSv1.1", 11 },
        { "TLSv1.2", 12 },
        { "TLSv1.3", 13 },
    };
    int32_t lowest = 0;
    bool is_default = strcasecmp(value, "TLS") == 0 || strcasecmp(value, "SSL") == 0;
    if (strstr(key, ".protocol") != NULL && is_default) return;
    for (const char *at = value; *at != '\0'; at += strspn(at, ", ")) {
        size_t size = strcspn(at, ", "), i = 0;
        while (i < 4 &&
               (strlen(versions[i].name) != size || strncasecmp(versions[i].name, at, size) != 0))
            i++;
        if (i == 4 && zkl_cfg_matches("SSLv*", at) && strstr(value, "TLSv") != NULL) {
            zkl_cfg_say(reader, ZKL_CFG_NOTE, "%s: %.*s is ignored: only TLS is supported", key,
                        (int)size, at);
        } else if (i == 4) {
            zkl_cfg_say(reader, ZKL_CFG_ERROR,
                        "%s must list TLSv1.2 or TLSv1.3 (or the older TLSv1 or TLSv1.1), not "
                        "'%.*s'",
                        key, (int)size, at);
            return;
        } else if (lowest == 0 || versions[i].number < lowest) {
            lowest = versions[i].number;
        }
        at += size;
    }
    if (strstr(key, ".protocol") != NULL)
        files_of(reader, key)->protocol = lowest;
    else
        files_of(reader, key)->enabled_protocol = lowest;
}

void zkl_cfg_tls_client_auth(struct zkl_cfg_reader *reader, const char *key, const char *value)
{
    static const char *const words[] = {
        [ZKL_TLS_REQUIRED] = "need", [ZKL_TLS_WANTED] = "want", [ZKL_TLS_UNCHECKED] = "none"
    };
    for (size_t i = 0; i < sizeof words / sizeof words[0]; i++) {
        if (strcasecmp(value, words[i]) != 0) continue;
        files_of(reader, key)->verify = (enum zkl_tls_verify)i;
        return;
    }
    zkl_cfg_say(reader, ZKL_CFG_ERROR, "%s must be need, want or none, not '%s'", key, value);
}

enum { PASSWORD_FILE_MAX = 4 * ZKL_ZOO_CFG_LIST_MAX }; /* bytes that are used */

static void read_password(struct zkl_cfg_reader *reader, const char *file, char *password)
{
    char why[ZKL_SASL_MESSAGE_SIZE];
    if (file[0] == '\0') return;
    if (zkl_cfg_is_misplaced_password(file)) {
        zkl_cfg_say(reader, ZKL_CFG_ERROR,
                    "a passwordPath names no existing file, and is not shown because it may be the "
                    "password itself: name a file, or use the key that ends in .password");
        return;
    }
    if (!zkl_sasl_is_private(file, why)) {
        zkl_cfg_say(reader, ZKL_CFG_ERROR, "%s", why);
        return;
    }
    char *bytes;
    size_t size;
    int status = zkl_cfg_file_read(file, &bytes, &size);
    struct zkl_slice text = { (const uint8_t *)bytes,
                              size < PASSWORD_FILE_MAX ? size : PASSWORD_FILE_MAX };
    const char *problem = status != 0 ? zkl_input_file_error(status)
                          : size == 0 ? "the file is empty or unreadable"
                                      : zkl_password_copy(text, password, ZKL_ZOO_CFG_LIST_MAX);
    if (problem != NULL) {
        zkl_cfg_say(reader, ZKL_CFG_ERROR, "cannot read a password from %s: %s", file, problem);
    }
    zkl_input_file_free(bytes, size);
}

static void read_passwords(struct zkl_cfg_reader *reader, struct zkl_cfg_tls_files *files)
{
    read_password(reader, files->password_file, files->password);
    read_password(reader, files->ca_password_file, files->ca_password);
}

static bool serves_https(const struct zkl_cfg_admin *admin)
{
    return admin->is_served && (admin->forces_https || admin->adds_https);
}

/* What looks like TLS between members, and keeps nobody out. */
static void note_open_members(struct zkl_cfg_reader *reader)
{
    const struct zkl_cfg_quorum_tls *tls = &reader->cfg->quorum_tls;
    if (!tls->is_on && !tls->takes_plain && tls->files.cert[0] != '\0' &&
        !serves_https(&reader->cfg->admin)) {
        zkl_cfg_say(reader, ZKL_CFG_NOTE,
                    "ssl.quorum.keyStore.location has no effect without sslQuorum=true: traffic "
                    "between members is plaintext");
    }
    if (!tls->is_on) return;
    if (tls->takes_plain) {
        zkl_cfg_say(reader, ZKL_CFG_NOTE,
                    "portUnification=true allows plaintext connections to the quorum and "
                    "election ports: remove it once all members have sslQuorum=true");
    }
    if (tls->files.verify != ZKL_TLS_REQUIRED) {
        zkl_cfg_say(reader, ZKL_CFG_NOTE,
                    "ssl.quorum.clientAuth allows connections without a certificate to the "
                    "quorum and election ports: remove it, or set it to need");
    }
}

/* Returns whether members use TLS. */
static bool check_quorum_tls(struct zkl_cfg_reader *reader)
{
    struct zkl_cfg_quorum_tls *tls = &reader->cfg->quorum_tls;
    if (!zkl_zoo_cfg_is_member(reader->cfg)) return false;
    note_open_members(reader);
    if (!tls->is_on && !tls->takes_plain) return false;
    if (tls->files.cert[0] == '\0') {
        zkl_cfg_say(reader, ZKL_CFG_ERROR,
                    "quorum TLS requires a certificate and its key: set "
                    "ssl.quorum.keyStore.location");
    }
    if (tls->files.ca[0] == '\0') {
        zkl_cfg_say(reader, ZKL_CFG_ERROR,
                    "quorum TLS requires the CA certificates that sign the members' "
                    "certificates: set ssl.quorum.trustStore.location");
    }
    return true;
}

/* Returns whether the HTTP API uses TLS. */
static bool check_admin_tls(struct zkl_cfg_reader *reader)
{
    const struct zkl_cfg_admin *admin = &reader->cfg->admin;
    const struct zkl_cfg_tls_files *files = &reader->cfg->quorum_tls.files;
    if (admin->is_served && admin->needs_certificate && !admin->forces_https) {
        zkl_cfg_say(reader, admin->adds_https ? ZKL_CFG_NOTE : ZKL_CFG_ERROR,
                    "admin.needClientAuth=true does not apply to plaintext HTTP: set "
                    "admin.forceHttps=true");
    }
    if (!admin->is_served && (admin->forces_https || admin->adds_https || admin->needs_certificate)) {
        zkl_cfg_say(reader, ZKL_CFG_NOTE,
                    "the HTTPS settings in admin.* have no effect, because the HTTP API is off");
    }
    if (!serves_https(admin)) return false;
    if (files->cert[0] == '\0') {
        zkl_cfg_say(reader, ZKL_CFG_ERROR,
                    "HTTPS requires a certificate and its key: set ssl.quorum.keyStore.location");
    }
    if (admin->needs_certificate && files->ca[0] == '\0') {
        zkl_cfg_say(reader, ZKL_CFG_ERROR,
                    "admin.needClientAuth=true requires the CA certificates that sign the "
                    "clients' certificates: set ssl.quorum.trustStore.location");
    }
    return true;
}

void zkl_cfg_check_tls(struct zkl_cfg_reader *reader)
{
    struct zkl_cfg_tls *tls = &reader->cfg->tls;
    bool for_members = check_quorum_tls(reader), for_admin = check_admin_tls(reader);
    if (for_members || for_admin) read_passwords(reader, &reader->cfg->quorum_tls.files);
    bool is_served = zkl_cfg_has_client_tls(reader->cfg);
    if (tls->address[0] != '\0' && tls->port < 0 &&
        !zkl_lines_have_port(reader->cfg, ZKL_CLIENTS_TLS)) {
        zkl_cfg_say(reader, ZKL_CFG_ERROR,
                    "secureClientPortAddress requires secureClientPort, which is not set");
    }
    if (!is_served && tls->files.cert[0] != '\0') {
        zkl_cfg_say(reader, ZKL_CFG_NOTE,
                    "ssl.keyStore.location has no effect without secureClientPort or "
                    "client.portUnification");
    }
    if (!is_served) return;
    if (tls->files.cert[0] == '\0') {
        zkl_cfg_say(reader, ZKL_CFG_ERROR,
                    "TLS requires a certificate and its key: set ssl.keyStore.location");
    }
    if (tls->files.ca[0] == '\0' && tls->files.verify != ZKL_TLS_UNCHECKED) {
        bool serves_nobody = tls->files.verify == ZKL_TLS_REQUIRED &&
                             reader->cfg->client_port < 0 &&
                             !zkl_lines_have_port(reader->cfg, ZKL_CLIENTS_PLAIN);
        zkl_cfg_say(
            reader, serves_nobody ? ZKL_CFG_ERROR : ZKL_CFG_NOTE,
            "without ssl.trustStore.location, every TLS client%s is rejected: set it to the "
            "CA certificates that sign the clients' certificates, or set ssl.clientAuth=none",
            tls->files.verify == ZKL_TLS_WANTED ? " that presents a certificate" : "");
    }
    read_passwords(reader, &tls->files);
}

static const char *text_or_none(const char *text)
{
    return text[0] != '\0' ? text : NULL;
}

static struct zkl_tls_options options_of(const struct zkl_cfg_tls_files *tls)
{
    return (struct zkl_tls_options) {
        .is_server = true,
        .verify = tls->verify,
        .ca = text_or_none(tls->ca),
        .ca_password = text_or_none(tls->ca_password),
        .cert = tls->cert,
        .password = text_or_none(tls->password),
        .ciphers = text_or_none(tls->ciphers),
        .min_version = tls->enabled_protocol != 0 ? tls->enabled_protocol : tls->protocol,
    };
}

struct zkl_tls_options zkl_cfg_tls_options(const struct zkl_zoo_cfg *cfg)
{
    const struct zkl_cfg_tls *tls = &cfg->tls;
    if (!zkl_cfg_has_client_tls(cfg)) return (struct zkl_tls_options) { .cert = NULL };
    struct zkl_tls_options options = options_of(&tls->files);
    options.asks_address = tls->asks_address;
    return options;
}

/* Like Apache ZooKeeper, it takes only the files from ssl.quorum.*, not the protocols or ciphers. */
struct zkl_tls_options zkl_cfg_admin_tls_options(const struct zkl_zoo_cfg *cfg)
{
    if (!serves_https(&cfg->admin)) return (struct zkl_tls_options) { .cert = NULL };
    struct zkl_tls_options options = options_of(&cfg->quorum_tls.files);
    options.verify = cfg->admin.needs_certificate ? ZKL_TLS_REQUIRED : ZKL_TLS_UNCHECKED;
    options.ciphers = NULL;
    options.min_version = 0;
    return options;
}

struct zkl_quorum_tls zkl_cfg_quorum_tls_options(const struct zkl_zoo_cfg *cfg, const char **hosts)
{
    const struct zkl_cfg_quorum_tls *tls = &cfg->quorum_tls;
    struct zkl_quorum_tls quorum = {
        .options = options_of(&tls->files),
        .calls = tls->is_on,
        .takes_plain = tls->takes_plain,
        .checks_names = tls->checks_names,
    };
    for (size_t i = 0; i < cfg->server_count; i++) hosts[i] = cfg->servers[i].host;
    hosts[cfg->server_count] = NULL;
    quorum.options.takes_common_name = true;
    quorum.options.resolves_names = true;
    if (tls->checks_names && tls->checks_callers) quorum.options.hosts = hosts;
    return quorum;
}
