/* A snapshot's parts off a file, plain or compressed, and its bytes onto one.
 *
 * Reading streams: what is held is one node, whatever the size of the file; a compressed file
 * that swells without end costs time, not memory. Each part is whole before the sink sees it,
 * but the checksums come after the parts: who must not see a part of a damaged file reads with
 * no sink first.
 *
 * Writing goes to a temporary name, is synced piece by piece, read again to its end, renamed, and
 * the directory is synced: a snapshot that is there can be loaded. */
#include <errno.h>
#include <libdeflate.h>
#include <stdio.h>
#include <string.h>
#include <zlib.h>

#include "server/tree/parts.h"
#include "store/internal.h"
#include "store/snappy.h"
#include "wire/bytes.h"

#define INPUT_SIZE (64 * 1024)
#define READ_SIZE_MIN (4 * 1024)
#define READ_SIZE (64 * 1024)
#define END_MARK_SIZE 5       /* the string "/" */
#define LAST_ZXID_SIZE 21     /* the section that Apache 3.9 adds, with its seal */
#define SYNC_SIZE (1024 * 1024) /* so much of a snapshot is synced at once */

struct stream {
    const struct zkl_place *place;
    int file;
    int64_t offset;      /* in the file, behind what was read */
    bool gzip, gzip_end, snappy;
    bool ended;          /* no more bytes of content */
    int error;
    const char *wrong;
    z_stream inflate;
    struct zkl_snappy library;
    uint8_t *input;          /* of gzip: INPUT_SIZE bytes */
    struct zkl_buffer block; /* of Snappy, as it is in the file */
    struct zkl_buffer content;
    uint64_t checksum;   /* of all that was taken */
    struct zkl_parts_ahead ahead; /* nodes that the sink has heard of */
};

/* --- bytes ------------------------------------------------------------------------------ */

static int damaged(struct stream *stream, const char *wrong)
{
    if (stream->error == 0) {
        stream->error = -EBADMSG;
        stream->wrong = wrong;
    }
    return stream->error;
}

static int64_t read_file(struct stream *stream, uint8_t *bytes, size_t size)
{
    const struct zkl_files *files = stream->place->files;
    int64_t count = files->read(files->context, stream->file, bytes, size, stream->offset);
    if (count > 0) stream->offset += count;
    if (count < 0) stream->error = (int)count;
    return count;
}

/* At most `size` bytes of content; 0 at its end, or at a failure. */
static size_t inflate_some(struct stream *stream, uint8_t *bytes, size_t size)
{
    z_stream *z = &stream->inflate;
    z->next_out = bytes;
    z->avail_out = (uInt)size;
    while (z->avail_out == (uInt)size && !stream->gzip_end) {
        if (z->avail_in == 0) {
            int64_t count = read_file(stream, stream->input, INPUT_SIZE);
            if (count == 0) damaged(stream, "is truncated inside its compressed content");
            if (count <= 0) return 0;
            z->next_in = stream->input;
            z->avail_in = (uInt)count;
        }
        int status = inflate(z, Z_NO_FLUSH);
        if (status == Z_STREAM_END) {
            stream->gzip_end = true;
        } else if (status == Z_MEM_ERROR) {
            stream->error = -ENOMEM;
            return 0;
        } else if (status != Z_OK && status != Z_BUF_ERROR) {
            damaged(stream, "has corrupt compressed content");
            return 0;
        }
    }
    if (stream->gzip_end && size == z->avail_out && z->avail_in > 0) {
        damaged(stream, "has extra data after its compressed content");
    }
    return size - z->avail_out;
}

/* Reads the next `size` bytes of the file into `block`. Returns NULL if they are not there, which
 * is no error where the file may end and has. */
static const uint8_t *read_block(struct stream *stream, size_t size, bool may_end)
{
    if (!zkl_buffer_reserve(&stream->block, size)) {
        stream->error = -ENOMEM;
        return NULL;
    }
    uint8_t *bytes = zkl_buffer_end(&stream->block);
    int64_t count = zkl_file_read(stream->place->files, stream->file, bytes, size, stream->offset);
    if (count == (int64_t)size) {
        stream->offset += count;
        return bytes;
    }
    if (count < 0) stream->error = (int)count;
    if (count > 0 || !may_end) damaged(stream, "is truncated inside its compressed content");
    return NULL;
}

/* Adds the next Snappy block to the content. */
static void add_snappy_block(struct stream *stream)
{
    static const char *const INVALID = "is not valid Snappy data";
    const uint8_t *at;
    if (stream->offset == 0) {
        at = read_block(stream, ZKL_SNAPPY_HEADER_SIZE, false);
        if (at != NULL && !zkl_snappy_is_header(at)) damaged(stream, INVALID);
        return;
    }
    at = read_block(stream, 4, true);
    stream->ended = at == NULL && stream->error == 0;
    if (at == NULL) return;
    int32_t length = zkl_load_i32(at);
    if (length <= 0 || length > ZKL_SNAPPY_BLOCK_MAX) {
        damaged(stream, INVALID);
        return;
    }
    struct zkl_slice block = { read_block(stream, (size_t)length, false), (size_t)length };
    if (block.base == NULL) return;
    const struct zkl_snappy *snappy = &stream->library;
    size_t size = zkl_snappy_size(snappy, block);
    if (size > 0 && !zkl_buffer_reserve(&stream->content, size)) {
        stream->error = -ENOMEM;
    } else if (size == 0 ||
               !zkl_snappy_decode(snappy, block, zkl_buffer_end(&stream->content), size)) {
        damaged(stream, INVALID);
    } else {
        zkl_buffer_commit(&stream->content, size);
    }
}

/* Adds to the content from a plain or a gzip file. */
static void add_bytes(struct stream *stream)
{
    struct zkl_buffer *content = &stream->content;
    /* Room follows what has come, so that a length alone costs no memory and a small file little. */
    size_t some = stream->offset < READ_SIZE ? (size_t)stream->offset : READ_SIZE;
    if (some < READ_SIZE_MIN) some = READ_SIZE_MIN;
    if (some < zkl_buffer_size(content)) some = zkl_buffer_size(content);
    if (!zkl_buffer_reserve(content, some)) {
        stream->error = -ENOMEM;
        return;
    }
    int64_t count = stream->gzip ? (int64_t)inflate_some(stream, zkl_buffer_end(content), some)
                                 : read_file(stream, zkl_buffer_end(content), some);
    if (stream->error != 0) return;
    if (count == 0) stream->ended = true;
    zkl_buffer_commit(content, (size_t)count);
}

/* Reads until `size` bytes of content are there together. Returns false if there are fewer. */
static bool fill(struct stream *stream, size_t size)
{
    while (zkl_buffer_size(&stream->content) < size && !stream->ended && stream->error == 0) {
        if (stream->snappy)
            add_snappy_block(stream);
        else
            add_bytes(stream);
    }
    return zkl_buffer_size(&stream->content) >= size;
}

/* Makes the next `size` bytes of content visible together; NULL: they are not there. They stay
 * where they are until the next call. */
static const uint8_t *view(struct stream *stream, size_t size)
{
    if (fill(stream, size)) return zkl_buffer_start(&stream->content);
    damaged(stream, "is truncated");
    return NULL;
}

static void take(struct stream *stream, size_t size)
{
    const uint8_t *at = zkl_buffer_start(&stream->content);
    stream->checksum = libdeflate_adler32((uint32_t)stream->checksum, at, size);
    zkl_buffer_consume(&stream->content, size);
}

/* The next record; base NULL: it is not there, or is none. */
static struct zkl_slice view_part(struct stream *stream, zkl_part_measure *measure)
{
    const struct zkl_buffer *content = &stream->content;
    size_t size = 4;
    const uint8_t *at;
    while ((at = view(stream, size)) != NULL) {
        size = measure(at, zkl_buffer_size(content));
        if (size <= zkl_buffer_size(content)) return (struct zkl_slice) { at, size };
        if (size == ZKL_PART_WRONG) {
            damaged(stream, "has an invalid length field");
            break;
        }
    }
    return (struct zkl_slice) { NULL, 0 };
}

static int32_t take_i32(struct stream *stream)
{
    const uint8_t *at = view(stream, 4);
    if (at == NULL) return 0;
    int32_t value = zkl_load_i32(at);
    take(stream, 4);
    return value;
}

static int64_t take_i64(struct stream *stream)
{
    const uint8_t *at = view(stream, 8);
    if (at == NULL) return 0;
    int64_t value = zkl_load_i64(at);
    take(stream, 8);
    return value;
}

/* --- parts ------------------------------------------------------------------------------ */

static int refused(struct stream *stream, int status)
{
    if (status == ZKL_OK) return 0;
    stream->error = status == ZKL_E_NOMEM ? -ENOMEM : -EPROTO;
    return stream->error;
}

static int read_header(struct stream *stream)
{
    static const uint8_t header[16] = {
        'Z', 'K', 'S', 'N', 0, 0, 0, 2, 255, 255, 255, 255, 255, 255, 255, 255,
    };
    const uint8_t *at = view(stream, sizeof header);
    if (at == NULL) return stream->error;
    if (memcmp(at, header, sizeof header) != 0) {
        return damaged(stream, "does not begin with a snapshot header");
    }
    take(stream, sizeof header);
    return 0;
}

static int read_sessions(struct stream *stream, const struct zkl_sink *sink)
{
    int32_t count = take_i32(stream);
    if (count < 0) return damaged(stream, "has an invalid session count");
    for (int32_t i = 0; i < count && stream->error == 0; i++) {
        int64_t id = take_i64(stream);
        int32_t timeout_ms = take_i32(stream);
        if (stream->error != 0 || sink->session == NULL) continue;
        refused(stream, sink->session(sink->context, id, timeout_ms));
    }
    return stream->error;
}

static int read_acl(struct stream *stream, const struct zkl_sink *sink)
{
    int64_t id;
    struct zkl_vector acl;
    struct zkl_slice record = view_part(stream, zkl_part_acl_size);
    if (record.base == NULL) return stream->error;
    if (!zkl_part_read_acl(record, &id, &acl)) {
        return damaged(stream, "has an invalid ACL");
    }
    if (sink->acl != NULL) refused(stream, sink->acl(sink->context, id, acl));
    if (stream->error == 0) take(stream, record.size);
    return stream->error;
}

static int read_acls(struct stream *stream, const struct zkl_sink *sink)
{
    int32_t count = take_i32(stream);
    if (count < 0) return damaged(stream, "has an invalid ACL count");
    for (int32_t i = 0; i < count && stream->error == 0; i++) read_acl(stream, sink);
    return stream->error;
}

static struct zkl_slice all_there(const struct stream *stream)
{
    const struct zkl_buffer *content = &stream->content;
    return (struct zkl_slice) { zkl_buffer_start(content), zkl_buffer_size(content) };
}

static int read_node(struct stream *stream, const struct zkl_sink *sink, bool *end)
{
    struct zkl_restored_node node;
    struct zkl_slice record = view_part(stream, zkl_part_node_size);
    if (record.base == NULL) return stream->error;
    *end = !zkl_part_read_node(record, &node);
    if (!*end && sink->node != NULL) {
        if (sink->soon != NULL) {
            zkl_parts_look_ahead(&stream->ahead, all_there(stream), sink->soon, sink->context);
        }
        refused(stream, sink->node(sink->context, &node));
    }
    if (stream->error != 0) return stream->error;
    take(stream, record.size);
    zkl_parts_taken(&stream->ahead, record.size);
    return 0;
}

/* The checksum of all before it, and the string "/". */
static int read_seal(struct stream *stream)
{
    static const uint8_t mark[END_MARK_SIZE] = { 0, 0, 0, 1, '/' };
    uint64_t expected = stream->checksum;
    uint64_t checksum = (uint64_t)take_i64(stream);
    if (stream->error == 0 && checksum != expected) {
        return damaged(stream, "does not match its checksum");
    }
    const uint8_t *at = view(stream, END_MARK_SIZE);
    if (at == NULL) return stream->error;
    if (memcmp(at, mark, END_MARK_SIZE) != 0) return damaged(stream, "has no end marker");
    take(stream, END_MARK_SIZE);
    return 0;
}

static int read_digest(struct stream *stream, const struct zkl_sink *sink)
{
    int64_t zxid = take_i64(stream);
    int32_t version = take_i32(stream);
    uint64_t digest = 0;
    if (stream->error != 0) return stream->error;
    if (version < 2) { /* in text, of a formula that nobody computes any more */
        struct zkl_slice text = view_part(stream, zkl_part_text_size);
        if (text.base != NULL) take(stream, text.size);
    } else {
        digest = (uint64_t)take_i64(stream);
    }
    if (read_seal(stream) != 0 || version != 2) return stream->error;
    if (sink->digest == NULL) return 0;
    return refused(stream, sink->digest(sink->context, zxid, digest));
}

/* Apache 3.9 adds the zxid it had reached at the end. The one in the name is earlier, and
 * replaying from there is as good. */
static int64_t read_last_zxid(struct stream *stream)
{
    int64_t zxid = take_i64(stream);
    if (stream->error == 0) read_seal(stream);
    return zxid;
}

/* --- from its beginning to its end ------------------------------------------------------- */

struct zkl_snapshot_reader {
    struct stream stream;
    int64_t zxid;
    bool begun; /* up to the nodes */
};

static void read_beginning(struct stream *stream, const struct zkl_sink *sink)
{
    if (sink->begin != NULL) sink->begin(sink->context);
    if (read_header(stream) != 0 || read_sessions(stream, sink) != 0) return;
    read_acls(stream, sink);
}

/* Behind the nodes. */
static int read_rest(struct stream *stream, int64_t zxid, const struct zkl_sink *sink)
{
    if (read_seal(stream) != 0) return stream->error;
    if (sink->end != NULL) refused(stream, sink->end(sink->context, zxid));
    if (stream->error != 0) return stream->error;
    /* Either section may be missing: Apache's settings decide, and the file does not record them. */
    if (fill(stream, LAST_ZXID_SIZE + 1)) read_digest(stream, sink);
    if (stream->error == 0 && fill(stream, 1)) {
        int64_t last_zxid = read_last_zxid(stream);
        if (stream->error == 0 && sink->last_zxid != NULL)
            sink->last_zxid(sink->context, last_zxid);
    }
    if (stream->error != 0 || !fill(stream, 1)) return stream->error;
    return damaged(stream, "has extra data after its end");
}

struct zkl_snapshot_reader *zkl_snapshot_open(const struct zkl_place *place,
                                              const struct zkl_found *found, int *status,
                                              const char **wrong)
{
    const struct zkl_files *files = place->files;
    *wrong = NULL;
    struct zkl_snapshot_reader *reader = zkl_allocate(&place->allocator, sizeof *reader);
    *status = -ENOMEM;
    if (reader == NULL) return NULL;
    memset(reader, 0, sizeof *reader);
    reader->zxid = found->zxid;
    struct stream *stream = &reader->stream;
    stream->place = place;
    stream->checksum = 1;
    stream->snappy = found->kind == ZKL_FILE_SNAPSHOT_SNAPPY;
    zkl_buffer_init(&stream->block, &place->allocator);
    zkl_buffer_init(&stream->content, &place->allocator);
    /* The library first: if it fails for lack of descriptors, so does the file, with that error. */
    bool lacks_library = stream->snappy && !zkl_snappy_load(&stream->library);
    stream->file = files->open(files->context, place->data, found->name, ZKL_OPEN_READ);
    *status = stream->file < 0 ? stream->file : 0;
    if (*status == 0 && lacks_library) {
        *wrong = zkl_snappy_unavailable;
        *status = -EBADMSG;
    }
    if (*status == 0 && found->kind == ZKL_FILE_SNAPSHOT_GZIP) {
        stream->input = zkl_allocate(&place->allocator, INPUT_SIZE);
        stream->gzip = stream->input != NULL &&
                       inflateInit2(&stream->inflate, 16 + MAX_WBITS) == Z_OK;
        if (!stream->gzip) *status = -ENOMEM;
    }
    if (*status == 0) return reader;
    zkl_snapshot_close(reader);
    return NULL;
}

void zkl_snapshot_close(struct zkl_snapshot_reader *reader)
{
    struct stream *stream = &reader->stream;
    const struct zkl_place *place = stream->place;
    if (stream->file >= 0) place->files->close(place->files->context, stream->file);
    if (stream->gzip) inflateEnd(&stream->inflate);
    if (stream->input != NULL) zkl_release(&place->allocator, stream->input, INPUT_SIZE);
    zkl_buffer_free(&stream->block);
    zkl_buffer_free(&stream->content);
    zkl_release(&place->allocator, reader, sizeof *reader);
}

int zkl_snapshot_step(struct zkl_snapshot_reader *reader, int64_t nodes,
                      const struct zkl_sink *sink, const char **wrong)
{
    static const struct zkl_sink nobody = { .context = NULL };
    struct stream *stream = &reader->stream;
    bool end = false;
    if (sink == NULL) sink = &nobody;
    if (!reader->begun) read_beginning(stream, sink);
    reader->begun = true;
    for (; nodes > 0 && !end && stream->error == 0; nodes--) read_node(stream, sink, &end);
    if (stream->error == 0 && !end) return 1;
    if (stream->error == 0) read_rest(stream, reader->zxid, sink);
    *wrong = stream->wrong;
    return stream->error;
}

int zkl_snapshot_read(const struct zkl_place *place, const struct zkl_found *found,
                      const struct zkl_sink *sink, const char **wrong)
{
    int status;
    struct zkl_snapshot_reader *reader = zkl_snapshot_open(place, found, &status, wrong);
    if (reader == NULL) return status;
    do status = zkl_snapshot_step(reader, INT64_MAX, sink, wrong);
    while (status == 1);
    zkl_snapshot_close(reader);
    return status;
}

struct probe {
    int64_t *newest, *stored;
    bool has_digest;
};

static int probe_digest(void *context, int64_t zxid, uint64_t digest)
{
    struct probe *probe = context;
    (void)digest;
    *probe->newest = zxid;
    probe->has_digest = true;
    return ZKL_OK;
}

static void probe_last_zxid(void *context, int64_t zxid)
{
    const struct probe *probe = context;
    if (!probe->has_digest && zxid > *probe->newest) *probe->newest = zxid;
    if (probe->stored != NULL) *probe->stored = zxid;
}

int zkl_snapshot_probe(const struct zkl_place *place, const struct zkl_found *found,
                       int64_t *newest, int64_t *stored, const char **wrong)
{
    struct probe probe = { newest, stored, false };
    const struct zkl_sink sink = { .digest = probe_digest,
                                   .last_zxid = probe_last_zxid,
                                   .context = &probe };
    return zkl_snapshot_read(place, found, &sink, wrong);
}

/* --- writing ---------------------------------------------------------------------------- */

int zkl_snapshot_writer_begin(struct zkl_snapshot_writer *writer, int64_t zxid,
                              enum zkl_file_kind kind)
{
    const struct zkl_files *files = writer->place->files;
    ZKL_ASSERT(writer->file < 0);
    writer->zxid = zxid;
    writer->kind = kind;
    struct zkl_found found = zkl_snapshot_temporary(writer);
    files->remove(files->context, writer->place->data, found.name); /* of one that was given up */
    int file = files->open(files->context, writer->place->data, found.name, ZKL_OPEN_CREATE);
    if (file < 0) return file;
    writer->file = file;
    writer->size = writer->synced = 0;
    return 0;
}

int zkl_snapshot_writer_write(struct zkl_snapshot_writer *writer, const uint8_t *bytes,
                              size_t size)
{
    ZKL_ASSERT(writer->file >= 0);
    const struct zkl_files *files = writer->place->files;
    int status = zkl_file_write(files, writer->file, bytes, size, writer->size);
    if (status != 0) return status;
    writer->size += (int64_t)size;
    /* Not all of it at the end: the log's next sync would have to wait behind that. */
    if (writer->size - writer->synced < SYNC_SIZE) return 0;
    writer->synced = writer->size;
    return files->sync(files->context, writer->file);
}

void zkl_snapshot_writer_abort(struct zkl_snapshot_writer *writer)
{
    const struct zkl_files *files = writer->place->files;
    if (writer->file < 0) return;
    files->close(files->context, writer->file);
    writer->file = -1;
    struct zkl_found found = zkl_snapshot_temporary(writer);
    files->remove(files->context, writer->place->data, found.name);
}

static int note_digest(void *context, int64_t zxid, uint64_t digest)
{
    (void)zxid, (void)digest;
    *(bool *)context = true;
    return ZKL_OK;
}

int zkl_snapshot_writer_complete(struct zkl_snapshot_writer *writer, bool exact)
{
    const struct zkl_place *place = writer->place;
    const struct zkl_files *files = place->files;
    struct zkl_found found = zkl_snapshot_temporary(writer);
    bool has_digest = false;
    const struct zkl_sink sink = { .digest = note_digest, .context = &has_digest };
    const char *wrong;
    ZKL_ASSERT(writer->file >= 0);
    int status = files->sync(files->context, writer->file);
    if (status == 0) status = zkl_snapshot_read(place, &found, &sink, &wrong);
    if (status == 0 && has_digest && (!exact || place->omits_digest)) {
        writer->size -= ZKL_SNAPSHOT_DIGEST_SIZE;
        status = files->truncate(files->context, writer->file, writer->size);
        if (status == 0) status = files->sync(files->context, writer->file);
    }
    if (status != 0) zkl_snapshot_writer_abort(writer);
    return status;
}

int zkl_snapshot_writer_publish(struct zkl_snapshot_writer *writer)
{
    const struct zkl_place *place = writer->place;
    const struct zkl_files *files = place->files;
    struct zkl_found from = zkl_snapshot_temporary(writer), to = zkl_snapshot_published(writer);
    int status = files->rename(files->context, place->data, from.name, to.name);
    if (status != 0) {
        zkl_snapshot_writer_abort(writer);
        return status;
    }
    files->close(files->context, writer->file);
    writer->file = -1;
    return zkl_sync_names(files, place->data);
}
