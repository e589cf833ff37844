#include "server/audit.h"

#include <string.h>

#include "base/decimal.h"
#include "base/memory.h"
#include "server/connections/connection.h"
#include "wire/writer.h"

/* --- values --------------------------------------------------------------------- */

static void put(struct zkl_writer *writer, const char *text)
{
    zkl_write_raw(writer, (const uint8_t *)text, strlen(text));
}

/* What could end a line or a field, move a terminal's cursor, or be taken for what was escaped. */
static size_t strange(const uint8_t *at, size_t size)
{
    if (*at < 0x20 || *at == 0x7f || *at == '\\') return 1;
    return *at == 0xc2 && size > 1 && at[1] < 0xa0 ? 2 : 0;
}

static void put_value(struct zkl_writer *writer, struct zkl_slice value)
{
    static const char digits[] = "0123456789abcdef";
    size_t size = value.size < ZKL_AUDIT_VALUE_MAX ? value.size : ZKL_AUDIT_VALUE_MAX;
    const uint8_t *at = value.base, *plain = at, *end = at + size;
    while (at < end) {
        size_t count = strange(at, (size_t)(end - at));
        if (count == 0) {
            at++;
            continue;
        }
        zkl_write_raw(writer, plain, (size_t)(at - plain));
        for (; count > 0; count--, at++) {
            const uint8_t escaped[] = { '\\', 'x', (uint8_t)digits[*at >> 4],
                                        (uint8_t)digits[*at & 15] };
            zkl_write_raw(writer, escaped, sizeof escaped);
        }
        plain = at;
    }
    if (at > plain) zkl_write_raw(writer, plain, (size_t)(at - plain));
    if (size < value.size) put(writer, "...");
}

static bool is_digest(struct zkl_slice scheme)
{
    return scheme.size == 6 && memcmp(scheme.base, "digest", 6) == 0;
}

/* Of a digest the user alone: who knows the hash can try passwords on it. */
static struct zkl_slice name_in(struct zkl_slice scheme, struct zkl_slice id)
{
    const uint8_t *colon = is_digest(scheme) && id.size > 0 ? memchr(id.base, ':', id.size) : NULL;
    if (colon != NULL) id.size = (size_t)(colon - id.base);
    return id;
}

/* Its address is the first. It comes last, and again as the one from where. */
static void put_users(struct zkl_writer *writer, const struct zkl_identities *identities)
{
    const struct zkl_list *list = &identities->list, *first = list->next, *link = first;
    size_t before = writer->size;
    do {
        link = link->next != list ? link->next : first;
        const struct zkl_identity *identity = ZKL_LIST_ELEMENT(link, struct zkl_identity, link);
        struct zkl_slice name = name_in(zkl_identity_scheme(identity), zkl_identity_id(identity));
        if (name.size == 0) continue; /* the superuser has a name as well */
        if (writer->size - before > ZKL_AUDIT_VALUE_MAX && link != first) continue;
        if (writer->size > before) put(writer, ",");
        put_value(writer, name);
    } while (link != first);
    put(writer, "\tip=");
    put_value(writer, zkl_identity_id(ZKL_LIST_ELEMENT(first, struct zkl_identity, link)));
}

static void put_acl(struct zkl_writer *writer, struct zkl_vector list)
{
    static const struct { char letter; int32_t permission; } letters[] = {
        { 'c', 4 }, { 'd', 8 }, { 'r', 1 }, { 'w', 2 }, { 'a', 16 },
    };
    struct zkl_acl entry;
    size_t before = writer->size;
    while (writer->size - before < ZKL_AUDIT_VALUE_MAX && zkl_vector_next_acl(&list, &entry)) {
        if (writer->size > before) put(writer, ",");
        put_value(writer, entry.scheme);
        put(writer, ":");
        put_value(writer, name_in(entry.scheme, entry.id));
        put(writer, is_digest(entry.scheme) ? ":x:" : ":");
        for (size_t i = 0; i < sizeof letters / sizeof letters[0]; i++) {
            if ((entry.permissions & letters[i].permission) == 0) continue;
            zkl_write_raw(writer, (const uint8_t *)&letters[i].letter, 1);
        }
    }
}

/* --- operations ------------------------------------------------------------------ */

struct operation {
    const char *name; /* NULL: it changes nothing, and has no line */
    const char *mode; /* NULL: it makes no node */
    struct zkl_slice path;
    const struct zkl_vector *acl; /* NULL: it sets none */
};

static const char *name_of(int32_t type)
{
    switch (type) {
    case ZKL_OP_CREATE:
    case ZKL_OP_CREATE2:
    case ZKL_OP_CREATE_CONTAINER:
    case ZKL_OP_CREATE_TTL: return "create";
    case ZKL_OP_DELETE:
    case ZKL_OP_DELETE_CONTAINER: return "delete";
    case ZKL_OP_SET_DATA: return "setData";
    case ZKL_OP_SET_ACL: return "setAcl";
    case ZKL_OP_MULTI: return "multiOperation";
    case ZKL_OP_RECONFIG: return "reconfig";
    default: return NULL;
    }
}

static const char *mode_of(int32_t flags)
{
    static const char *const modes[] = {
        [ZKL_PERSISTENT] = "persistent",
        [ZKL_EPHEMERAL] = "ephemeral",
        [ZKL_PERSISTENT_SEQUENTIAL] = "persistent_sequential",
        [ZKL_EPHEMERAL_SEQUENTIAL] = "ephemeral_sequential",
        [ZKL_CONTAINER] = "container",
        [ZKL_PERSISTENT_WITH_TTL] = "persistent_with_ttl",
        [ZKL_PERSISTENT_SEQUENTIAL_WITH_TTL] = "persistent_sequential_with_ttl",
    };
    return flags >= 0 && flags < (int32_t)(sizeof modes / sizeof modes[0]) ? modes[flags] : NULL;
}

static struct operation operation_of(int32_t type, int32_t flags, struct zkl_slice path,
                                     const struct zkl_vector *acl)
{
    return (struct operation) {
        .name = name_of(type),
        .mode = zkl_txn_creates(type) ? mode_of(flags) : NULL,
        .path = path,
        .acl = type == ZKL_OP_SET_ACL ? acl : NULL,
    };
}

static void put_operation(struct zkl_writer *writer, const struct operation *operation)
{
    put(writer, "\toperation=");
    put(writer, operation->name);
    if (operation->path.size > 0) {
        put(writer, "\tznode=");
        put_value(writer, operation->path);
    }
    if (operation->mode != NULL) {
        put(writer, "\tznode_type=");
        put(writer, operation->mode);
    }
    if (operation->acl != NULL) {
        put(writer, "\tacl=");
        put_acl(writer, *operation->acl);
    }
}

/* --- lines ------------------------------------------------------------------------ */

struct line {
    const struct zkl_audit_note *note;       /* how it begins; NULL: by the next two */
    int64_t session_id;
    const struct zkl_identities *identities; /* NULL: the server itself */
    const struct operation *operation;       /* NULL: the note has it */
    const char *result;
};

static void put_who(struct zkl_writer *writer, const struct zkl_server *server, int64_t session_id,
                    const struct zkl_identities *identities)
{
    char hex[ZKL_HEX_SIZE_MAX];
    put(writer, "session=");
    zkl_write_raw(writer, (const uint8_t *)hex, zkl_format_hex(hex, (uint64_t)session_id));
    put(writer, "\tuser=");
    if (identities != NULL) put_users(writer, identities);
    else put_value(writer, server->options.audit_user);
}

static void write_line(struct zkl_writer *writer, const struct zkl_server *server,
                       const struct line *line)
{
    char ms[ZKL_DECIMAL_SIZE_MAX];
    zkl_write_raw(writer, (const uint8_t *)ms, zkl_format_decimal(ms, server->clock.wall_ms));
    put(writer, " ");
    if (line->note != NULL) zkl_write_raw(writer, line->note->text, line->note->size);
    else put_who(writer, server, line->session_id, line->identities);
    if (line->operation != NULL) put_operation(writer, line->operation);
    put(writer, "\tresult=");
    put(writer, line->result);
    put(writer, "\n");
}

static void add(struct zkl_server *server, const struct line *line)
{
    struct zkl_buffer *lines = &server->audit.lines;
    struct zkl_writer writer = { NULL, 0, 0 };
    write_line(&writer, server, line);
    size_t size = writer.size;
    if (size > ZKL_AUDIT_LINE_MAX || zkl_buffer_size(lines) + size > ZKL_AUDIT_WAITING_MAX ||
        !zkl_buffer_reserve(lines, size)) {
        server->audit.lost++;
        return;
    }
    writer = (struct zkl_writer) { zkl_buffer_end(lines), size, 0 };
    write_line(&writer, server, line);
    zkl_buffer_commit(lines, size);
}

/* --- a write ---------------------------------------------------------------------- */

static bool has_failed(const struct zkl_proposal *proposal)
{
    return proposal->header.type == ZKL_OP_ERROR ||
           (proposal->header.type == ZKL_OP_MULTI && proposal->failed_index < proposal->change_count);
}

/* Of a multi that fails nothing has happened, and no path is told. */
static void write_note(struct zkl_writer *writer, const struct zkl_server *server,
                       const struct zkl_proposal *proposal,
                       const struct zkl_identities *identities, const struct zkl_request *request)
{
    struct operation operation = { .name = name_of(proposal->op) };
    put_who(writer, server, proposal->header.session_id, identities);
    if (!has_failed(proposal)) return;
    if (request != NULL && request->op != ZKL_OP_MULTI) {
        operation = operation_of(request->op, request->flags, request->path, &request->acl);
    }
    put_operation(writer, &operation);
}

/* Whether a node is sequential is not in its transaction. */
static void keep_flags(struct zkl_proposal *proposal, const struct zkl_request *request)
{
    struct zkl_vector operations = request->operations;
    struct zkl_request part = *request;
    for (size_t i = 0; i < proposal->change_count; i++) {
        if (request->op == ZKL_OP_MULTI && !zkl_multi_next_operation(&operations, &part)) return;
        proposal->changes[i].flags = part.flags;
    }
}

void zkl_audit_asked(struct zkl_server *server, struct zkl_proposal *proposal,
                     const struct zkl_identities *identities, const struct zkl_request *request)
{
    if (name_of(proposal->op) == NULL) return;
    struct zkl_writer writer = { NULL, 0, 0 };
    write_note(&writer, server, proposal, identities, request);
    size_t size = writer.size;
    struct zkl_audit_note *note = zkl_allocate(&server->allocator, sizeof *note + size);
    if (note == NULL) {
        server->audit.lost++;
        return;
    }
    note->size = size;
    writer = (struct zkl_writer) { note->text, size, 0 };
    write_note(&writer, server, proposal, identities, request);
    if (request != NULL && !has_failed(proposal)) keep_flags(proposal, request);
    proposal->audit = note;
}

void zkl_audit_applied(struct zkl_server *server, const struct zkl_proposal *proposal)
{
    struct line line = { .note = proposal->audit, .result = "success" };
    if (has_failed(proposal)) { /* or was the end of a session, which is a transaction of its own */
        bool ended = proposal->op == ZKL_OP_DELETE && proposal->code == ZKL_CODE_OK;
        if (!ended) line.result = "failure";
        add(server, &line);
        return;
    }
    for (size_t i = 0; i < proposal->change_count; i++) {
        const struct zkl_change *change = &proposal->changes[i];
        const struct zkl_txn *txn = &change->txn;
        const struct operation operation = operation_of(txn->type, change->flags, txn->path, &txn->acl);
        line.operation = &operation;
        if (operation.name != NULL) add(server, &line);
    }
}

/* --- what is no write -------------------------------------------------------------- */

void zkl_audit_ephemeral(struct zkl_server *server, int64_t session_id, struct zkl_slice path)
{
    const struct operation operation = {
        .name = "ephemeralZNodeDeletionOnSessionCloseOrExpire", .path = path
    };
    const struct line line = {
        .session_id = session_id, .operation = &operation, .result = "success"
    };
    add(server, &line);
}

void zkl_audit_invoked(struct zkl_server *server, const struct zkl_identities *identities,
                       const char *name)
{
    const struct operation operation = { .name = name };
    const struct line line = { .identities = identities,
                               .operation = &operation,
                               .result = "invoked" };
    add(server, &line);
}

void zkl_audit_refused(struct zkl_server *server, int64_t session_id,
                       const struct zkl_identities *identities)
{
    struct zkl_audit *audit = &server->audit;
    const struct operation operation = { .name = "authentication" };
    const struct line line = {
        .session_id = session_id,
        .identities = identities,
        .operation = &operation,
        .result = "failure",
    };
    int64_t second = server->clock.now_ms / 1000;
    if (second != audit->refused_second) audit->refused_count = 0;
    audit->refused_second = second;
    if (audit->refused_count++ < ZKL_AUDIT_REFUSED_PER_S) add(server, &line);
}

/* --- for the driver ------------------------------------------------------------------ */

struct zkl_slice zkl_server_audit(const struct zkl_server *server, uint64_t *lost)
{
    const struct zkl_buffer *lines = &server->audit.lines;
    *lost = server->audit.lost;
    return (struct zkl_slice) { zkl_buffer_start(lines), zkl_buffer_size(lines) };
}

void zkl_server_audited(struct zkl_server *server)
{
    server->audit.lost = 0;
    zkl_buffer_clear(&server->audit.lines);
}
