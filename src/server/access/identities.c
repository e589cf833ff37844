/* Who a connection is: see identities.h. */
#include "server/access/identities.h"

#include <string.h>

#include "base/memory.h"
#include "base/saved_text.h"
#include "base/utf8.h"
#include "server/access/addresses.h"
#include "server/access/schemes.h"
#include "server/access/utf8.h"
#include "wire/reader.h"
#include "wire/writer.h"

enum { SHA1_SIZE = 20 };

static size_t block_size(const struct zkl_identity *identity)
{
    return sizeof *identity + identity->scheme_size + identity->id_size;
}

uint64_t zkl_identity_hash(const struct zkl_hash_key *key, struct zkl_slice scheme,
                           struct zkl_slice id)
{
    struct zkl_hasher hasher;
    zkl_hash_begin(&hasher, key);
    zkl_hash_add(&hasher, scheme.base, scheme.size);
    zkl_hash_add(&hasher, id.base, id.size);
    return zkl_hash_end(&hasher);
}

static struct zkl_slice text_of(const char *text)
{
    return (struct zkl_slice) { (const uint8_t *)text, strlen(text) };
}

/* In no list yet. NULL: out of memory. The id is `id` and `more` behind it. */
static struct zkl_identity *make(const struct zkl_allocator *allocator,
                                 const struct zkl_hash_key *key, struct zkl_slice scheme,
                                 struct zkl_slice id, struct zkl_slice more)
{
    size_t id_size = id.size + more.size;
    struct zkl_identity *identity = zkl_allocate(allocator,
                                                 sizeof *identity + scheme.size + id_size);
    if (identity == NULL) return NULL;
    zkl_list_init(&identity->link);
    identity->scheme_size = scheme.size;
    identity->id_size = id_size;
    if (scheme.size > 0) memcpy(identity->text, scheme.base, scheme.size);
    if (id.size > 0) memcpy(identity->text + scheme.size, id.base, id.size);
    if (more.size > 0) memcpy(identity->text + scheme.size + id.size, more.base, more.size);
    identity->hash =
        zkl_identity_hash(key, zkl_identity_scheme(identity), zkl_identity_id(identity));
    return identity;
}

static void release(const struct zkl_allocator *allocator, struct zkl_identity *identity)
{
    if (identity != NULL) zkl_release(allocator, identity, block_size(identity));
}

static void push(struct zkl_identities *identities, struct zkl_identity *identity)
{
    zkl_list_push(&identities->list, &identity->link);
    identities->count++;
}

/* A Unix socket counts as the loopback, an IPv4 address in an IPv6 socket as what it is. */
static void set_address(struct zkl_identities *identities, const struct zkl_peer *peer)
{
    static const uint8_t LOOPBACK[] = { 127, 0, 0, 1 };
    static const uint8_t MAPPED[] = { 0, 0, 0, 0, 0, 0, 0, 0, 0, 0, 0xff, 0xff };
    const uint8_t *address = peer->address;
    uint8_t size = peer->address_size;
    ZKL_ASSERT(size == 0 || size == 4 || size == 16);
    if (size == 0) {
        address = LOOPBACK;
        size = sizeof LOOPBACK;
    } else if (size == 16 && memcmp(address, MAPPED, sizeof MAPPED) == 0) {
        address += sizeof MAPPED;
        size = 4;
    }
    memcpy(identities->address, address, size);
    identities->address_size = size;
}

bool zkl_identities_init(struct zkl_identities *identities, const struct zkl_allocator *allocator,
                         const struct zkl_hash_key *key, const struct zkl_peer *peer)
{
    const struct zkl_slice nothing = { NULL, 0 };
    char text[ZKL_ADDRESS_TEXT_MAX];
    memset(identities, 0, sizeof *identities);
    identities->key = *key;
    zkl_list_init(&identities->list);
    set_address(identities, peer);
    struct zkl_slice address = { (const uint8_t *)text, 0 };
    address.size = zkl_address_format(identities->address, identities->address_size, text);
    struct zkl_identity *identity = make(allocator, key, text_of("ip"), address, nothing);
    if (identity == NULL) return false;
    push(identities, identity);
    return true;
}

void zkl_identities_free(struct zkl_identities *identities,
                         const struct zkl_allocator *allocator)
{
    while (!zkl_list_empty(&identities->list)) {
        struct zkl_identity *identity =
            ZKL_LIST_ELEMENT(identities->list.next, struct zkl_identity, link);
        zkl_list_remove(&identity->link);
        release(allocator, identity);
    }
    identities->count = 0;
}

static bool has(const struct zkl_identities *identities, struct zkl_slice scheme,
                struct zkl_slice id)
{
    const struct zkl_list *at = identities->list.next;
    for (; at != &identities->list; at = at->next) {
        const struct zkl_identity *identity = ZKL_LIST_ELEMENT(at, const struct zkl_identity, link);
        if (zkl_slice_equal(zkl_identity_scheme(identity), scheme) &&
            zkl_slice_equal(zkl_identity_id(identity), id)) {
            return true;
        }
    }
    return false;
}

size_t zkl_hash_to_base64(const uint8_t *hash, size_t size, uint8_t text[ZKL_HASH_TEXT_MAX])
{
    static const char DIGITS[] = "ABCDEFGHIJKLMNOPQRSTUVWXYZabcdefghijklmnopqrstuvwxyz0123456789+/";
    size_t at = 0;
    ZKL_ASSERT(size <= ZKL_HASH_MAX);
    for (size_t i = 0; i < size; i += 3) {
        uint32_t bits = 0;
        for (size_t j = 0; j < 3; j++) bits = bits << 8 | (i + j < size ? hash[i + j] : 0U);
        for (size_t j = 0; j < 4; j++) {
            text[at++] = (uint8_t)(i + j <= size ? DIGITS[bits >> (18 - 6 * j) & 63] : '=');
        }
    }
    return at;
}

/* `users` has an id on each line. */
static bool is_user(struct zkl_slice id, struct zkl_slice users)
{
    while (users.size > 0) {
        if (zkl_slice_equal(id, zkl_saved_text_line(&users))) return true;
    }
    return false;
}

static size_t hash_password(const struct zkl_server_options *options, struct zkl_slice text,
                            uint8_t hash[ZKL_HASH_MAX])
{
    const struct zkl_password_hash *chosen = &options->password_hash;
    if (chosen->hash != NULL) return chosen->hash(chosen->algorithm, text, hash);
    options->crypto.sha1(options->crypto.context, text.base, text.size, hash);
    return SHA1_SIZE;
}

/* "user:password" becomes "user:" and the hash of all of it. There is nothing to check: what a
 * wrong password names is an identity to which no list gives anything. */
static int32_t make_digest(const struct zkl_allocator *allocator, const struct zkl_hash_key *key,
                           const struct zkl_server_options *options, struct zkl_slice text,
                           struct zkl_identity **identity)
{
    uint8_t hash[ZKL_HASH_MAX], hashed[1 + ZKL_HASH_TEXT_MAX] = { ':' };
    size_t size = hash_password(options, text, hash);
    if (size == 0) return ZKL_CODE_SYSTEMERROR;
    struct zkl_slice user = zkl_digest_user(text);
    struct zkl_slice rest = { hashed, 1 + zkl_hash_to_base64(hash, size, hashed + 1) };
    if (strlen("digest") + user.size + rest.size > ZKL_IDENTITY_SIZE_MAX) {
        return ZKL_CODE_AUTHFAILED;
    }
    *identity = make(allocator, key, text_of("digest"), user, rest);
    return *identity != NULL ? ZKL_CODE_OK : ZKL_CODE_SYSTEMERROR;
}

/* A password that is not UTF-8 is hashed as Apache's server does it: as the text that it takes
 * it for. The lists in a directory of Apache's name that hash. */
static int32_t make_digest_of_bytes(const struct zkl_allocator *allocator,
                                    const struct zkl_hash_key *key,
                                    const struct zkl_server_options *options,
                                    struct zkl_slice bytes, struct zkl_identity **identity)
{
    if (zkl_utf8_is_valid(bytes)) return make_digest(allocator, key, options, bytes, identity);
    struct zkl_writer writer = { NULL, 0, 0 };
    zkl_utf8_repair(&writer, bytes);
    size_t size = writer.size;
    uint8_t *text = zkl_allocate(allocator, size);
    if (text == NULL) return ZKL_CODE_SYSTEMERROR;
    writer = (struct zkl_writer) { text, size, 0 };
    zkl_utf8_repair(&writer, bytes);
    const struct zkl_slice repaired = { text, size };
    int32_t code = make_digest(allocator, key, options, repaired, identity);
    zkl_release(allocator, text, size);
    return code;
}

/* Takes the identity, and with it that of the superuser if `is_super`; or drops it. */
static int32_t admit(struct zkl_identities *identities, const struct zkl_allocator *allocator,
                     bool is_super, struct zkl_identity *identity)
{
    const struct zkl_slice nothing = { NULL, 0 };
    struct zkl_slice id = zkl_identity_id(identity);
    bool is_there = has(identities, zkl_identity_scheme(identity), id);
    struct zkl_identity *super = NULL;
    int32_t code = ZKL_CODE_OK;
    if (!is_there && identities->count + is_super >= ZKL_IDENTITIES_PER_CONNECTION) {
        code = ZKL_CODE_AUTHFAILED;
    } else if (!is_there && is_super && !identities->super) {
        super = make(allocator, &identities->key, text_of("super"), nothing, nothing);
        if (super == NULL) code = ZKL_CODE_SYSTEMERROR;
    }
    if (is_there || code != ZKL_CODE_OK) {
        release(allocator, identity);
        return code;
    }
    if (super != NULL) push(identities, super);
    push(identities, identity);
    identities->super |= is_super;
    return ZKL_CODE_OK;
}

int32_t zkl_identities_add(struct zkl_identities *identities, const struct zkl_allocator *allocator,
                           const struct zkl_server_options *options, struct zkl_slice scheme,
                           struct zkl_slice data)
{
    struct zkl_identity *identity;
    if (zkl_slice_is(scheme, "ip")) return ZKL_CODE_OK; /* it has had its address all along */
    if (!zkl_slice_is(scheme, "digest") || data.base == NULL ||
        (options->schemes & ZKL_SCHEME_NO_DIGEST) != 0) {
        return ZKL_CODE_AUTHFAILED;
    }
    int32_t code = make_digest_of_bytes(allocator, &identities->key, options, data, &identity);
    if (code != ZKL_CODE_OK) return code;
    /* The client's password file may have trailing spaces that the server's has not. */
    struct zkl_slice trimmed = zkl_saved_text_trim(data), id = zkl_identity_id(identity);
    if (trimmed.size < data.size && options->digest_users.size > 0 &&
        !is_user(id, options->digest_users) && !is_user(id, options->super_digest)) {
        release(allocator, identity);
        code = make_digest_of_bytes(allocator, &identities->key, options, trimmed, &identity);
        if (code != ZKL_CODE_OK) return code;
    }
    return admit(identities, allocator, is_user(zkl_identity_id(identity), options->super_digest),
                 identity);
}

int32_t zkl_identities_vouch(struct zkl_identities *identities,
                             const struct zkl_allocator *allocator, struct zkl_slice super,
                             struct zkl_slice scheme, struct zkl_slice id)
{
    const struct zkl_slice nothing = { NULL, 0 };
    if (scheme.size + id.size > ZKL_IDENTITY_SIZE_MAX) return ZKL_CODE_AUTHFAILED;
    struct zkl_identity *identity = make(allocator, &identities->key, scheme, id, nothing);
    if (identity == NULL) return ZKL_CODE_SYSTEMERROR;
    return admit(identities, allocator, super.size > 0 && zkl_slice_equal(id, super), identity);
}

bool zkl_identities_are_users(const struct zkl_identities *identities, struct zkl_slice users)
{
    const struct zkl_list *at = identities->list.next;
    if (users.size == 0 || identities->super) return true;
    for (; at != &identities->list; at = at->next) {
        const struct zkl_identity *identity = ZKL_LIST_ELEMENT(at, const struct zkl_identity, link);
        if (zkl_slice_is(zkl_identity_scheme(identity), "digest") &&
            !is_user(zkl_identity_id(identity), users)) {
            return false;
        }
    }
    return true;
}

bool zkl_identities_are_of(const struct zkl_identities *identities, struct zkl_slice schemes)
{
    const struct zkl_list *at = identities->list.next;
    for (; at != &identities->list; at = at->next) {
        const struct zkl_identity *identity = ZKL_LIST_ELEMENT(at, const struct zkl_identity, link);
        if (zkl_list_names(schemes, zkl_identity_scheme(identity))) return true;
    }
    return false;
}

/* --- between servers -------------------------------------------------------------- */

void zkl_identities_write(struct zkl_writer *writer, const struct zkl_identities *identities)
{
    const struct zkl_list *at = identities->list.next;
    zkl_write_i32(writer, (int32_t)identities->count);
    for (; at != &identities->list; at = at->next) {
        const struct zkl_identity *identity = ZKL_LIST_ELEMENT(at, const struct zkl_identity, link);
        const struct zkl_client_id id = { zkl_identity_scheme(identity),
                                          zkl_identity_id(identity) };
        zkl_write_client_id(writer, &id);
    }
}

/* An address counts where networks are asked for, too; the superuser's mark everywhere. */
static int take_known(struct zkl_identities *identities, const struct zkl_allocator *allocator,
                      const struct zkl_client_id *id)
{
    const struct zkl_slice nothing = { NULL, 0 };
    struct zkl_network network;
    struct zkl_identity *identity = make(allocator, &identities->key, id->scheme, id->user,
                                         nothing);
    if (identity == NULL) return ZKL_E_NOMEM;
    push(identities, identity);
    if (zkl_slice_is(id->scheme, "super")) identities->super = true;
    if (zkl_slice_is(id->scheme, "ip") && zkl_network_parse(id->user, &network) &&
        network.bits == 8 * network.size) {
        memcpy(identities->address, network.address, network.size);
        identities->address_size = network.size;
    }
    return ZKL_OK;
}

int zkl_identities_read(struct zkl_identities *identities, const struct zkl_allocator *allocator,
                        const struct zkl_hash_key *key, struct zkl_slice bytes)
{
    *identities = (struct zkl_identities) { .key = *key };
    zkl_list_init(&identities->list);
    if (bytes.size == 0) return ZKL_OK;
    struct zkl_reader reader = { bytes.base, bytes.base + bytes.size, false };
    struct zkl_vector ids = zkl_read_client_ids(&reader);
    struct zkl_client_id id;
    if (reader.failed || zkl_reader_left(&reader) > 0) return ZKL_E_CORRUPT;
    int status = ZKL_OK;
    while (status == ZKL_OK && zkl_vector_next_client_id(&ids, &id)) {
        status = take_known(identities, allocator, &id);
    }
    if (status != ZKL_OK) zkl_identities_free(identities, allocator);
    return status;
}
