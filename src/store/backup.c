/* See backup.h. */
#include "store/backup.h"

#include <errno.h>
#include <libdeflate.h>
#include <string.h>

#include "store/running.h"
#include "wire/bytes.h"

/* A seal is the Adler-32 of all bytes before it, as 8 bytes, and the string "/". */
enum { CHECKSUM_SIZE = 8, SEAL_SIZE = CHECKSUM_SIZE + 5, ZXID_SIZE = 8 };

/* The new section follows the digest, so a digest that is not wanted must be removed first. */
static int remove_digest(struct zkl_snapshot_writer *writer)
{
    const struct zkl_files *files = writer->place->files;
    writer->size -= ZKL_SNAPSHOT_DIGEST_SIZE;
    return files->truncate(files->context, writer->file, writer->size);
}

static int append_last_zxid(struct zkl_snapshot_writer *writer)
{
    uint8_t bytes[SEAL_SIZE + ZXID_SIZE + SEAL_SIZE]; /* the file's last seal, then the section */
    uint8_t *section = bytes + SEAL_SIZE, *seal = section + ZXID_SIZE;
    int64_t count = zkl_file_read(writer->place->files, writer->file, bytes, SEAL_SIZE,
                                  writer->size - SEAL_SIZE);
    if (count != SEAL_SIZE) return count < 0 ? (int)count : -EIO;
    zkl_store_i64(section, writer->zxid);
    memcpy(seal, bytes, SEAL_SIZE);
    zkl_store_i64(seal,
                  libdeflate_adler32((uint32_t)zkl_load_i64(bytes), bytes, SEAL_SIZE + ZXID_SIZE));
    return zkl_snapshot_writer_write(writer, section, ZXID_SIZE + SEAL_SIZE);
}

static int open_file(const struct zkl_snapshot_writer *writer, struct zkl_found source,
                     struct zkl_backup_file *backup)
{
    const struct zkl_files *files = writer->place->files;
    const struct zkl_found found = zkl_snapshot_published(writer);
    _Static_assert(sizeof backup->name == sizeof found.name, "the name is copied");
    int file = files->open(files->context, writer->place->data, source.name, ZKL_OPEN_READ);
    if (file < 0) return file;
    *backup = (struct zkl_backup_file) { .file = file, .zxid = found.zxid, .size = writer->size };
    memcpy(backup->name, found.name, sizeof backup->name);
    return 0;
}

static int finish_unlinked(struct zkl_store *store, struct zkl_backup_file *backup)
{
    struct zkl_snapshot_writer *writer = &store->snapshot;
    int status = zkl_snapshot_writer_complete(writer, true);
    if (status == 0) status = zkl_store_compress_snapshot(store);
    if (status == 0) status = open_file(writer, zkl_snapshot_temporary(writer), backup);
    zkl_snapshot_writer_abort(writer);
    return status;
}

int zkl_store_finish_backup(struct zkl_store *store, bool keeps_file,
                            struct zkl_backup_file *backup)
{
    struct zkl_snapshot_writer *writer = &store->snapshot;
    int status = writer->place->omits_digest ? remove_digest(writer) : 0;
    if (status == 0) status = append_last_zxid(writer);
    if (status != 0) {
        zkl_snapshot_writer_abort(writer);
        return status;
    }
    if (!keeps_file) return finish_unlinked(store, backup);
    status = zkl_store_snapshot_finish(store);
    return status == 0 ? open_file(writer, zkl_snapshot_published(writer), backup) : status;
}
