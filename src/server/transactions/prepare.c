/* What all operations are made of while they are prepared: see prepare.h. */
#include "server/transactions/prepare.h"

#include "base/memory.h"
#include "server/access/schemes.h"
#include "wire/writer.h"

struct zkl_overlay_entry *zkl_prepare_take(struct zkl_preparing *p, struct zkl_slice path)
{
    return zkl_overlay_take(p->server->prep.overlay, &p->server->tree, path);
}

bool zkl_prepare_allowed(const struct zkl_preparing *p, uint32_t acl, int32_t permission)
{
    const struct zkl_server *server = p->server;
    return server->options.skip_acl ||
           zkl_acls_allow(server->tree.acls, acl, permission, p->identities);
}

/* --- memory --------------------------------------------------------------------- */

/* `block` grown to `size` at least, by halves so that many small steps are cheap. */
static int32_t grow(struct zkl_server *server, uint8_t **block, size_t *capacity, size_t size)
{
    if (size <= *capacity) return 0;
    size_t wanted = *capacity + *capacity / 2;
    if (wanted < size) wanted = size;
    uint8_t *grown = zkl_reallocate(&server->allocator, *block, *capacity, wanted);
    if (grown == NULL) return ZKL_PREPARE_NOMEM;
    *block = grown;
    *capacity = wanted;
    return 0;
}

int32_t zkl_prepare_scratch(struct zkl_server *server, size_t size)
{
    struct zkl_prep *prep = &server->prep;
    return grow(server, &prep->scratch, &prep->scratch_capacity, size);
}

int32_t zkl_prepare_acl(struct zkl_preparing *p, struct zkl_vector asked, size_t at,
                        struct zkl_vector *fixed)
{
    const struct zkl_prep *prep = &p->server->prep;
    /* A leader's members may serve clients who log in, also where it serves none itself. */
    uint32_t schemes = p->server->options.schemes;
    if (p->server->role == ZKL_LEADER) schemes |= ZKL_SCHEME_X509 | ZKL_SCHEME_SASL;
    int32_t count = 0, code;
    struct zkl_writer writer;
    size_t needed = 0;
    do { /* once where scratch is large enough already */
        code = zkl_prepare_scratch(p->server, at + needed);
        if (code != 0) return code;
        writer = (struct zkl_writer) { prep->scratch + at, prep->scratch_capacity - at, 0 };
        code = zkl_acls_fix(asked, p->identities, schemes, &p->server->tree.key, &writer, &count);
        if (code != 0) return code;
        needed = writer.size;
    } while (!zkl_writer_fits(&writer));
    *fixed = (struct zkl_vector) { writer.base, writer.size, count };
    return 0;
}

/* An entry of the log may not be longer: Apache would not read it back (jute.maxbuffer, and
 * jute.maxbuffer.extrasize, which is as much again by default, and 1024 at least). */
static size_t payload_max(const struct zkl_server_options *options)
{
    size_t extra = options->txn_extra_size;
    if (extra == 0 || extra > options->frame_size_max) extra = options->frame_size_max;
    return options->frame_size_max + (extra > 1024 ? extra : 1024);
}

int32_t zkl_prepare_room(struct zkl_preparing *p, size_t size)
{
    struct zkl_proposal *proposal = p->proposal;
    size_t whole = proposal->payload_size + size + ZKL_TXN_DIGEST_SIZE;
    if (whole > payload_max(&p->server->options)) return ZKL_CODE_BADARGUMENTS;
    return grow(p->server, &proposal->payload, &proposal->payload_capacity, whole);
}

static void write_record(const struct zkl_preparing *p, struct zkl_writer *writer,
                         const struct zkl_txn *txn)
{
    if (p->in_multi) {
        zkl_txn_write_part(writer, txn);
    } else {
        zkl_txn_write(writer, txn);
    }
}

int32_t zkl_prepare_write(struct zkl_preparing *p, const struct zkl_txn *txn)
{
    struct zkl_proposal *proposal = p->proposal;
    struct zkl_writer writer = zkl_prepare_writer(p);
    write_record(p, &writer, txn); /* as a rule there is room */
    int32_t code = zkl_prepare_room(p, writer.size - proposal->payload_size);
    if (code != 0) return code;
    if (!zkl_writer_fits(&writer)) {
        writer = zkl_prepare_writer(p);
        write_record(p, &writer, txn);
    }
    proposal->payload_size = writer.size;
    return 0;
}

/* --- taken back ----------------------------------------------------------------- */

static void release(struct zkl_server *server, struct zkl_proposal *proposal)
{
    for (size_t i = 0; i < proposal->change_count; i++) {
        zkl_tree_release(&server->tree, &proposal->changes[i].reserved);
    }
    server->prep.creates_ahead -= proposal->create_count;
    proposal->create_count = 0;
}

void zkl_prepare_drop(struct zkl_server *server, struct zkl_proposal *proposal)
{
    release(server, proposal);
    if (proposal->changes != &proposal->single) {
        zkl_release(&server->allocator, proposal->changes,
                    proposal->change_count * sizeof proposal->changes[0]);
    }
    proposal->changes = NULL;
    proposal->change_count = 0;
}

void zkl_prepare_take_back(struct zkl_preparing *p)
{
    zkl_overlay_forget(p->server->prep.overlay);
    release(p->server, p->proposal);
    p->proposal->payload_size = ZKL_TXN_HEADER_SIZE;
}
