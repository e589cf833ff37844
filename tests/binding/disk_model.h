/* The parts of the simulated disk, for disk.c and disk_object.c. */
#ifndef ZKLUA_TESTING_DISK_MODEL_H
#define ZKLUA_TESTING_DISK_MODEL_H

#include "base/random.h"
#include "binding/disk.h"

enum {
    SECTOR = 512,
    INODES_MAX = 64,
    NAMES_MAX = 48,
    CHANGES_MAX = 256,
    HANDLES_MAX = 16
};

enum sector_state {
    CLEAN,
    DIRTY, /* the cache is newer; the next sync, or chance, writes it */
    LOST   /* the cache is newer, and nothing will write it: a sync failed */
};

struct inode {
    bool used, is_directory;
    int64_t size, durable_size;
    int64_t changed_ms;      /* when its content did, by the disk's clock */
    int64_t capacity;        /* of both blocks */
    uint8_t *cache, *durable;
    uint8_t *states;         /* enum sector_state */
};

struct path {
    char text[96];
};
struct name { /* of a file or a directory */
    int inode;
    struct path path;
};
struct names {
    struct name items[NAMES_MAX];
    int count;
};
struct change { /* of a name, not yet durable */
    int inode;
    struct path from, to;
};

struct handle {
    bool open, locks, shares;
    int inode;
};

enum call {
    CALL_OPEN, CALL_CLOSE, CALL_READ, CALL_WRITE, CALL_SYNC, CALL_TRUNCATE, CALL_ALLOCATE,
    CALL_SIZE, CALL_RENAME, CALL_REMOVE, CALL_LINK, CALL_MAKE_DIRECTORY, CALL_SYNC_DIRECTORY, CALL_LIST,
    CALL_LOCK, CALL_COUNT
};
struct fault { /* calls number from .. to fail; from 0: none */
    int64_t from, to;
    int error;
};

struct zkl_disk {
    int references;
    struct zkl_files files;
    struct zkl_random random;
    struct inode inodes[INODES_MAX];
    struct names names, durable;
    struct change changes[CHANGES_MAX];
    int change_count;
    struct handle handles[HANDLES_MAX];
    struct fault faults[CALL_COUNT];
    int64_t counts[CALL_COUNT];
    int64_t calls;           /* that may change something */
    int64_t power_off_at;    /* behind that many; 0: never */
    int64_t space;           /* bytes; 0: without end */
    int64_t now_ms;          /* its clock, which specs move */
    unsigned short_percent, write_back_percent;
};

void zkl_disk_init(struct zkl_disk *disk, uint64_t seed);
void zkl_disk_free(struct zkl_disk *disk);
/* A disk of its own, as the program that comes next finds it if only the program ends. */
void zkl_disk_copy(struct zkl_disk *to, const struct zkl_disk *from);
void zkl_disk_restart(struct zkl_disk *disk);
/* The power fails. */
void zkl_disk_crash(struct zkl_disk *disk, uint64_t seed);
/* Changes of names in `directory` are durable; NULL: all of them. */
void zkl_disk_sync_names(struct zkl_disk *disk, const char *directory);
/* The number of a call by its name, or -1. */
int zkl_disk_call(const char *name);

#endif
