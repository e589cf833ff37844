/* See snapshot_access.h. */
#include "server/requests/snapshot_access.h"

#include "server/access/addresses.h"
#include "server/access/schemes.h"
#include "server/requests/login_failures.h"
#include "server/state.h"

enum { PERMISSION_ADMIN = 16, PERMISSIONS_ALL = 31 };

#define SEND_HEADER                                                                                \
    "send the header 'Authorization: digest USER:PASSWORD' (the scheme in lowercase, no Base64), " \
    "'Authorization: x509' or 'Authorization: ip'"

static const struct zkl_http_refusal
    NO_CREDENTIALS = { 401, "authentication required: " SEND_HEADER },
    BAD_CREDENTIALS = { 401, "unknown user, wrong password or unsupported scheme: " SEND_HEADER },
    NO_CERTIFICATE = { 401, "no verified client certificate: use HTTPS with a certificate, and "
                            "set admin.needClientAuth=true" },
    OTHER_SCHEME = { 401,
                     "not a superuser, and this server requires another authentication "
                     "scheme (HTTP has no SASL): use that scheme, or authenticate as a superuser "
                     "(DigestAuthenticationProvider.superDigest)" },
    SKIPS_ACLS = { 403, "not a superuser, and skipACL=yes leaves / unprotected: authenticate as a "
                        "superuser, or remove skipACL" },
    OPEN_ROOT = { 403, "not a superuser, and any client may change the ACL of /: authenticate as "
                       "a superuser, or restrict / and give this identity all permissions on it" },
    NOT_NAMED = { 403, "not a superuser, and the ACL of / does not name this identity with all "
                       "permissions: check the credentials, or add the identity with cdrwa" },
    WEB_PAGE = { 403,
                 "'Authorization: ip' is not accepted from what may be a web page: send the "
                 "header 'Host: localhost' or use the server's IP address, and send no Origin" },
    UNVERIFIED = { 401,
                   "authentication required to list paths: send the header 'Authorization: digest "
                   "USER:PASSWORD' of a superuser or of a user in the server's password file; "
                   "if it has neither, add --password-file or digestUsersFile" },
    THROTTLED = { 429, "too many failed attempts from this address: try again in a second" },
    NO_MEMORY = { 503, "out of memory: try again later" };

/* --- the ACL of the root ----------------------------------------------------------- */

/* With the permission `admin`, any client could add itself to the ACL. */
static bool is_open(struct zkl_vector root)
{
    struct zkl_acl acl;
    struct zkl_network network;
    while (zkl_vector_next_acl(&root, &acl)) {
        bool is_everybody = zkl_acl_is_world(&acl) ||
                            (zkl_slice_is(acl.scheme, "ip") &&
                             zkl_network_parse(acl.id, &network) && network.bits == 0);
        if (is_everybody && (acl.permissions & PERMISSION_ADMIN) != 0) return true;
    }
    return false;
}

static bool parse_host(struct zkl_slice text, struct zkl_network *host)
{
    return zkl_network_parse(text, host) && host->bits == 8 * host->size;
}

/* Neither `world` nor a network identifies a client. */
static bool names(const struct zkl_acl *acl, struct zkl_slice scheme, struct zkl_slice id)
{
    struct zkl_network named, asking;
    if (!zkl_slice_equal(acl->scheme, scheme)) return false;
    if (zkl_slice_is(scheme, "digest") || zkl_slice_is(scheme, "x509")) {
        return zkl_slice_equal(acl->id, id);
    }
    return zkl_slice_is(scheme, "ip") && parse_host(acl->id, &named) && parse_host(id, &asking) &&
           named.size == asking.size && memcmp(named.address, asking.address, named.size) == 0;
}

bool zkl_snapshot_acl_allows(struct zkl_vector root, struct zkl_slice scheme, struct zkl_slice id)
{
    struct zkl_acl acl;
    int32_t permissions = 0;
    if (is_open(root)) return false;
    while (zkl_vector_next_acl(&root, &acl)) {
        if (names(&acl, scheme, id)) permissions |= acl.permissions;
    }
    return (permissions & PERMISSIONS_ALL) == PERMISSIONS_ALL;
}

bool zkl_snapshot_is_open(const struct zkl_server *server)
{
    struct zkl_slice required = server->options.auth_schemes;
    bool accepts_http = required.size == 0 || zkl_list_names(required, zkl_text("digest")) ||
                        zkl_list_names(required, zkl_text("x509")) ||
                        zkl_list_names(required, zkl_text("ip"));
    return accepts_http && !server->options.skip_acl &&
           is_open(zkl_acls_list(server->tree.acls, server->tree.root->acl));
}

/* --- a request --------------------------------------------------------------------- */

/* Adds the identity that the header claims. That of the scheme `ip` is already there. */
static const struct zkl_http_refusal *authenticate(struct zkl_server *server,
                                                   const struct zkl_http_credentials *credentials,
                                                   struct zkl_identities *identities)
{
    const struct zkl_server_options *options = &server->options;
    const struct zkl_allocator *allocator = &server->connections_account.hook;
    struct zkl_slice scheme = credentials->authorization, data = { NULL, 0 };
    const uint8_t *space = memchr(scheme.base, ' ', scheme.size);
    if (space != NULL) {
        data = (struct zkl_slice) { space + 1, (size_t)(scheme.base + scheme.size - space - 1) };
        scheme.size = (size_t)(space - scheme.base);
    }
    int32_t code;
    if (zkl_slice_is(scheme, "x509")) {
        if (credentials->subject.size == 0) return &NO_CERTIFICATE;
        code = zkl_identities_vouch(identities, allocator, options->super_subject, scheme,
                                    credentials->subject);
    } else {
        code = zkl_identities_add(identities, allocator, options, scheme, data);
    }
    if (code == ZKL_CODE_SYSTEMERROR) return &NO_MEMORY;
    if (code != ZKL_CODE_OK || !zkl_identities_are_users(identities, options->digest_users)) {
        return &BAD_CREDENTIALS;
    }
    bool meets_demand = identities->super || options->auth_schemes.size == 0 ||
                        zkl_identities_are_of(identities, options->auth_schemes);
    return meets_demand ? NULL : &OTHER_SCHEME;
}

/* Only the identity of the header counts, which is the last one: the address does not make up for
 * a wrong password. */
static const struct zkl_http_refusal *authorize(const struct zkl_server *server,
                                                enum zkl_http_content content, bool may_be_web_page,
                                                const struct zkl_identities *identities)
{
    if (identities->super) return NULL;
    const struct zkl_identity *claimed = ZKL_LIST_ELEMENT(identities->list.previous,
                                                          const struct zkl_identity, link);
    bool is_address = zkl_slice_is(zkl_identity_scheme(claimed), "ip");
    if (content == ZKL_HTTP_PATHS)
        return is_address || server->options.digest_users.size == 0 ? &UNVERIFIED : NULL;
    if (server->options.skip_acl) return &SKIPS_ACLS;
    if (is_address && may_be_web_page) return &WEB_PAGE;
    struct zkl_vector root = zkl_acls_list(server->tree.acls, server->tree.root->acl);
    if (zkl_snapshot_acl_allows(root, zkl_identity_scheme(claimed), zkl_identity_id(claimed))) {
        return NULL;
    }
    return is_open(root) ? &OPEN_ROOT : &NOT_NAMED;
}

static const struct zkl_http_refusal *decide(struct zkl_server *server,
                                             enum zkl_http_content content,
                                             const struct zkl_http_credentials *credentials,
                                             struct zkl_identities *identities)
{
    const struct zkl_login_attempt attempt = { server, &credentials->peer, identities, 0 };
    if (zkl_login_is_throttled(&attempt)) return &THROTTLED;
    const struct zkl_http_refusal *refusal = authenticate(server, credentials, identities);
    if (refusal == NULL)
        refusal = authorize(server, content, credentials->may_be_web_page, identities);
    if (refusal == NULL) {
        if (content == ZKL_HTTP_SNAPSHOT && zkl_audits(&server->options))
            zkl_audit_invoked(server, identities, "snapshot");
    } else if (refusal != &NO_MEMORY) {
        char why[sizeof server->logins.why] = "HTTP command snapshot: ";
        if (content == ZKL_HTTP_PATHS) memcpy(why, "HTTP command: ", sizeof "HTTP command: ");
        size_t used = strlen(why), size = strlen(refusal->why);
        ZKL_ASSERT(used + size < sizeof why);
        memcpy(why + used, refusal->why, size + 1);
        zkl_login_failed(&attempt, why);
    }
    return refusal;
}

const struct zkl_http_refusal *zkl_http_authorize(struct zkl_server *server,
                                                  enum zkl_http_content content,
                                                  const struct zkl_http_credentials *credentials,
                                                  struct zkl_clock clock)
{
    const struct zkl_allocator *allocator = &server->connections_account.hook;
    struct zkl_identities identities;
    server->clock = clock;
    if (content == ZKL_HTTP_PATHS && credentials->subject.size > 0) return NULL;
    if (credentials->authorization.size == 0)
        return content == ZKL_HTTP_PATHS ? &UNVERIFIED : &NO_CREDENTIALS;
    if (!zkl_identities_init(&identities, allocator, &server->tree.key, &credentials->peer)) {
        return &NO_MEMORY;
    }
    const struct zkl_http_refusal *refusal = decide(server, content, credentials, &identities);
    zkl_identities_free(&identities, allocator);
    return refusal;
}
