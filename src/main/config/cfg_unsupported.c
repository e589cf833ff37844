/* Keys for features that zklua lacks. Each is refused only where Apache ZooKeeper would use it. */
#include <string.h>
#include <strings.h>

#include "main/config/cfg_reader.h"
#include "main/config/client_address.h"

static bool is_true(const char *value)
{
    return strcasecmp(value, "true") == 0;
}

/* The keys are checked before myid is read, so with a key store the TLS port of any line counts. */
bool zkl_cfg_has_client_tls(const struct zkl_zoo_cfg *cfg)
{
    return cfg->tls.port >= 0 || cfg->tls.at_client_port ||
           (cfg->tls.files.cert[0] != '\0' && zkl_lines_have_port(cfg, ZKL_CLIENTS_TLS));
}

bool zkl_cfg_has_quorum_tls(const struct zkl_zoo_cfg *cfg)
{
    return zkl_zoo_cfg_is_member(cfg) && (cfg->quorum_tls.is_on || cfg->quorum_tls.takes_plain);
}

static void refuse_with_tls(struct zkl_cfg_reader *reader, const char *key, const char *why)
{
    bool is_quorum = strstr(key, "ssl.quorum.") == key;
    zkl_cfg_refuse_if(reader, is_quorum ? zkl_cfg_has_quorum_tls : zkl_cfg_has_client_tls, why,
                      is_quorum ? "quorum TLS is off" : "TLS for clients is off");
}

#define NO_REVOCATION(prefix)                                                                      \
    "online CRL and OCSP checks are not supported. Append the CA's revocation list (PEM) to the "  \
    "file in " prefix "trustStore.location, where it is enforced, and remove this setting"

void zkl_cfg_tls_revocations(struct zkl_cfg_reader *reader, const char *key, const char *value)
{
    if (!is_true(value)) return;
    refuse_with_tls(reader, key,
                    strstr(key, "quorum") ? NO_REVOCATION("ssl.quorum.") : NO_REVOCATION("ssl."));
}

void zkl_cfg_tls_supplier(struct zkl_cfg_reader *reader, const char *key, const char *value)
{
    (void)value;
    refuse_with_tls(reader, key,
                    "Java classes cannot be loaded; remove this setting, and name the key store "
                    "and the trust store");
}

/* Another provider decides which certificates are accepted, and as whom. */
void zkl_cfg_tls_provider(struct zkl_cfg_reader *reader, const char *key, const char *value)
{
    if (strcmp(value, "x509") == 0) return;
    refuse_with_tls(reader, key,
                    "only x509 is supported, because Java classes cannot be loaded; remove this "
                    "setting, and write ACLs for the subjects of the certificates");
}

static bool lacks_trust_store(const struct zkl_zoo_cfg *cfg)
{
    return zkl_cfg_has_client_tls(cfg) && cfg->tls.files.ca[0] == '\0' &&
           cfg->tls.files.verify != ZKL_TLS_UNCHECKED;
}

void zkl_cfg_java_trust_store(struct zkl_cfg_reader *reader, const char *key, const char *value)
{
    (void)key, (void)value;
    zkl_cfg_refuse_if(reader, lacks_trust_store,
                      "Java's default trust store is not used; name that file in "
                      "ssl.trustStore.location",
                      "no TLS port depends on Java's default trust store");
}

size_t zkl_cfg_voter_count(const struct zkl_zoo_cfg *cfg)
{
    size_t voters = 0;
    for (size_t i = 0; i < cfg->server_count; i++) voters += !cfg->servers[i].observer;
    return voters;
}

static bool has_two_voters(const struct zkl_zoo_cfg *cfg)
{
    return zkl_cfg_voter_count(cfg) == 2;
}

void zkl_cfg_oracle(struct zkl_cfg_reader *reader, const char *key, const char *value)
{
    (void)key, (void)value;
    zkl_cfg_refuse_if(reader, has_two_voters,
                      "a quorum oracle is not supported; remove this setting, and add a third "
                      "voter to tolerate a failure",
                      "an oracle decides only between two voters");
}

void zkl_cfg_failed_logins(struct zkl_cfg_reader *reader, const char *key, const char *value)
{
    if (!is_true(value)) return;
    zkl_cfg_conclude(reader, ZKL_CFG_DIFFERS,
                     "%s is ignored: a client that fails SASL authentication is always rejected. "
                     "Apache ZooKeeper keeps it connected; correct or remove its credentials",
                     key);
}

void zkl_cfg_any_sasl_user(struct zkl_cfg_reader *reader, const char *key, const char *value)
{
    zkl_cfg_conclude(reader, ZKL_CFG_DIFFERS,
                     "%s is ignored: an ACL entry for sasl:%s matches only that user. In Apache "
                     "ZooKeeper it matches every SASL user; name them in those ACLs",
                     key, value);
}

/* A server.N entry with several addresses is refused where it stands. */
void zkl_cfg_multi_address(struct zkl_cfg_reader *reader, const char *key, const char *value)
{
    if (!is_true(value)) return;
    zkl_cfg_conclude(reader, ZKL_CFG_IGNORED, "%s is ignored: each member has one address", key);
}
