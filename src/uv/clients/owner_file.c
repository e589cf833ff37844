#define _POSIX_C_SOURCE 200809L /* pread */

#include "uv/clients/owner_file.h"

#include <fcntl.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>
#include <sys/statfs.h>
#include <unistd.h>

#include "base/hash.h"
#include "store/store.h"
#include "uv/common/log.h"

enum { TEXT_SIZE = 8192, START_TIME_FIELD = 22, PROC_TYPE = 0x9fa0 };

#define BOOT_ID "/proc/sys/kernel/random/boot_id"

static uint64_t mix(uint64_t hash, const void *bytes, size_t size)
{
    return zkl_hash(&(struct zkl_hash_key) { { hash, 0 } }, bytes, size);
}

/* Returns the size of the text, which is empty if the file cannot be read. */
static size_t read_text(const char *path, char text[TEXT_SIZE])
{
    int file = open(path, O_RDONLY | O_NONBLOCK | O_CLOEXEC);
    ssize_t size = file < 0 ? 0 : read(file, text, TEXT_SIZE - 1);
    if (file >= 0) close(file);
    text[size < 0 ? 0 : size] = '\0';
    return strlen(text);
}

uint64_t zkl_owner_start_time(pid_t pid)
{
    char path[32], text[TEXT_SIZE];
    snprintf(path, sizeof path, "/proc/%d/stat", (int)pid);
    read_text(path, text);
    const char *at = strrchr(text, ')'); /* the end of field 2 */
    for (int field = 2; at != NULL && field < START_TIME_FIELD; field++) at = strchr(at + 1, ' ');
    return at != NULL ? strtoull(at, NULL, 10) : 0;
}

static uint64_t hash_namespaces(void)
{
    char line[32], text[TEXT_SIZE];
    struct stat pids, times;
    /* The /proc of an outer namespace lists several ids here, and describes other processes. */
    snprintf(line, sizeof line, "\nNSpid:\t%d\n", (int)getpid());
    read_text("/proc/self/status", text);
    if (strstr(text, line) == NULL || stat("/proc/self/ns/pid", &pids) != 0) return 0;
    if (stat("/proc/self/ns/time", &times) != 0) times.st_ino = 0; /* before Linux 5.6 */
    /* A new time namespace can reuse the inode, with offsets that shift all start times. */
    return mix(mix(pids.st_ino, &times.st_ino, sizeof times.st_ino), text,
               read_text("/proc/self/timens_offsets", text));
}

/* On any other file system, a different boot id may be that of a running clone of this host. */
static bool is_local_disk(uint32_t type)
{
    static const uint32_t types[] = {
        0xef53,     0x58465342, 0x9123683e, 0x2fc12fc1, 0xf2f52010, /* ext4 xfs btrfs zfs f2fs */
        0xca451a4e, 0x24051905, 0x794c7630, 0x01021994, /* bcachefs ubifs overlay tmpfs */
    };
    for (size_t i = 0; i < sizeof types / sizeof types[0]; i++) {
        if (types[i] == type) return true;
    }
    return false;
}

/* Of a header or a record, without its first field. */
static uint64_t checksum(const void *entry, size_t size)
{
    return mix(0, (const char *)entry + sizeof(uint64_t), size - sizeof(uint64_t));
}

static off_t offset_of(size_t slot)
{
    return (off_t)(ZKL_LOCK_RECORDS_AT + sizeof(struct zkl_owner_header) +
                   slot * sizeof(struct zkl_owner_record));
}

static bool is_trusted(const struct zkl_owner_header *last, const struct zkl_owner_header *own,
                       bool is_local)
{
    if (last->checksum != checksum(last, sizeof *last)) return false;
    if (last->boot == own->boot) return is_local || last->machine == own->machine;
    /* Containers with boot ids of their own can run side by side. */
    bool is_same_container = own->namespaces != 0 && last->namespaces == own->namespaces;
    if ((last->is_emulated || own->is_emulated) && !is_same_container) return false;
    return is_local && last->machine == own->machine;
}

void zkl_owner_file_open(struct zkl_owner_file *file, int descriptor)
{
    *file = (struct zkl_owner_file) { .descriptor = descriptor, .header.foreign_id = UINT64_MAX };
    struct zkl_owner_header *own = &file->header, last;
    char text[TEXT_SIZE], host[256] = "";
    struct stat about;
    struct statfs disk, proc;
    size_t size = read_text(BOOT_ID, text);
    if (size == 0 || fstat(descriptor, &about) != 0 || fstatfs(descriptor, &disk) != 0) return;
    if (gethostname(host, sizeof host - 1) != 0) return;
    uint64_t place = mix(about.st_ino, &disk.f_type, sizeof disk.f_type);
    own->boot = mix(place, text, size);
    own->is_emulated = statfs(BOOT_ID, &proc) != 0 || proc.f_type != PROC_TYPE;
    own->namespaces = hash_namespaces();
    own->machine = mix(place, host, strlen(host));
    own->machine = mix(own->machine, text, read_text("/etc/machine-id", text));
    file->needs_sync = pread(descriptor, &last, sizeof last, ZKL_LOCK_RECORDS_AT) != sizeof last ||
                       !is_trusted(&last, own, is_local_disk((uint32_t)disk.f_type));
    if (file->needs_sync) return;
    file->needs_sync = last.machine != own->machine; /* the host was renamed */
    own->foreign_id = last.foreign_id;
    file->has_rebooted = last.boot != own->boot;
    file->has_same_pids = !file->has_rebooted && own->namespaces != 0 &&
                          last.namespaces == own->namespaces;
}

bool zkl_owner_file_read(const struct zkl_owner_file *file, size_t slot,
                         struct zkl_owner_record *record)
{
    if (!(file->has_rebooted || file->has_same_pids) || slot >= ZKL_OWNER_RECORDS_MAX ||
        pread(file->descriptor, record, sizeof *record, offset_of(slot)) != sizeof *record) {
        return false;
    }
    if (record->checksum != checksum(record, sizeof *record)) record->session_id = 0;
    return true;
}

void zkl_owner_file_write(struct zkl_owner_file *file, size_t slot, struct zkl_owner_record record)
{
    record.checksum = checksum(&record, sizeof record);
    file->has_failed = file->has_failed || slot >= ZKL_OWNER_RECORDS_MAX ||
                       pwrite(file->descriptor, &record, sizeof record, offset_of(slot)) !=
                           sizeof record;
}

void zkl_owner_file_finish(struct zkl_owner_file *file, size_t count)
{
    struct zkl_owner_header *own = &file->header;
    own->checksum = checksum(own, sizeof *own);
    file->has_failed = file->has_failed || ftruncate(file->descriptor, offset_of(count)) != 0 ||
                       pwrite(file->descriptor, own, sizeof *own, ZKL_LOCK_RECORDS_AT) !=
                           sizeof *own ||
                       (file->needs_sync && fdatasync(file->descriptor) != 0);
    file->needs_sync = false;
}

bool zkl_owner_file_make_safe(struct zkl_owner_file *file)
{
    if (!file->has_failed || file->descriptor < 0) return true;
    bool is_safe = lseek(file->descriptor, 0, SEEK_END) <= ZKL_LOCK_RECORDS_AT ||
                   ftruncate(file->descriptor, ZKL_LOCK_RECORDS_AT) == 0;
    if (is_safe) file->descriptor = -1;
    zkl_log(ZKL_LOG_WARNING,
            "cannot record session owners in version-2/zklua.lock: %s; check the disk",
            is_safe ? "after a restart, sessions expire only by their timeouts"
                    : "rejected a connection");
    return is_safe;
}
