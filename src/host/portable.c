#if defined(__linux__) && !defined(ZKLUA_PORTABLE)
#define USE_LINUX 1
#define _GNU_SOURCE
#else
#define USE_LINUX 0
#define _POSIX_C_SOURCE 200809L
#endif

#include "portable.h"

#include <dlfcn.h>
#include <errno.h>
#include <fcntl.h>
#include <pthread.h>
#include <signal.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <time.h>
#include <unistd.h>

#include "zklua/base.h"

#if USE_LINUX /* ------------------------------------------------------------------------- */

#include <sys/random.h>
#include <sys/resource.h>
#include <sys/statfs.h>
#include <sys/statvfs.h>
#include <sys/xattr.h>

#define MONOTONIC_CLOCK CLOCK_BOOTTIME

static const char *const library_names[][2] = {
    [ZKL_LIBRARY_OPENSSL3] = { "libssl.so.3" },
    [ZKL_LIBRARY_OPENSSL4] = { "libssl.so.4" },
    [ZKL_LIBRARY_GSASL] = { "libgsasl.so.18" },
    [ZKL_LIBRARY_GSSAPI] = { "libgssapi_krb5.so.2" },
};

static ssize_t read_random(void *bytes, size_t size)
{
    return getrandom(bytes, size, 0);
}

void zkl_wipe(void *bytes, size_t size)
{
    explicit_bzero(bytes, size);
}

bool zkl_is_on_read_only_tmpfs(const char *path)
{
    enum { TMPFS = 0x01021994 }; /* TMPFS_MAGIC; musl comes without the kernel's headers */
    struct statfs disk;
    return statfs(path, &disk) == 0 && disk.f_type == TMPFS && (disk.f_flags & ST_RDONLY) != 0;
}

bool zkl_copy_acl(const char *path, int file)
{
    static const char name[] = "system.posix_acl_access";
    char acl[4096];
    ssize_t size = getxattr(path, name, acl, sizeof acl);
    if (size >= 0) return fsetxattr(file, name, acl, (size_t)size, 0) == 0;
    if (errno != ENODATA && errno != ENOTSUP) return false;
    return fremovexattr(file, name) == 0 || errno == ENODATA || errno == ENOTSUP;
}

enum { XATTR_SIZE = 64 * 1024 }; /* the kernel's limit for a value, and for the list of names */

static bool copy_xattr(const char *path, int file, const char *name, char value[XATTR_SIZE])
{
    static const char *const skipped[] = { "system.posix_acl_access", "security.capability",
                                           "security.ima", "security.evm" };
    for (size_t i = 0; i < sizeof skipped / sizeof skipped[0]; i++)
        if (strcmp(name, skipped[i]) == 0) return true;
    char own[1024];
    ssize_t size = getxattr(path, name, value, XATTR_SIZE);
    if (size < 0) return errno == ENODATA;
    if (fsetxattr(file, name, value, (size_t)size, 0) == 0) return true;
    /* A policy may forbid setting even the label that the file already has. */
    return fgetxattr(file, name, own, sizeof own) == size && memcmp(own, value, (size_t)size) == 0;
}

void zkl_copy_xattrs(const char *path, int file, char lost[ZKL_XATTR_NAME_SIZE])
{
    char *names = malloc(2 * (size_t)XATTR_SIZE); /* and a value; too much for a thread's stack */
    ssize_t size = names != NULL ? listxattr(path, names, XATTR_SIZE) : -1;
    bool is_unknown = size < 0 && errno != ENOTSUP && errno != ENOENT;
    snprintf(lost, ZKL_XATTR_NAME_SIZE, "%s", is_unknown ? "list" : "");
    for (ssize_t at = 0; at < size; at += (ssize_t)strlen(names + at) + 1)
        if (!copy_xattr(path, file, names + at, names + XATTR_SIZE))
            snprintf(lost, ZKL_XATTR_NAME_SIZE, "%.255s", names + at);
    free(names);
}

int zkl_extend_file(int file, int64_t size, int64_t growth)
{
    return posix_fallocate(file, (off_t)size, (off_t)growth);
}

long zkl_thread_sleeps(void)
{
    struct rusage usage;
    return getrusage(RUSAGE_THREAD, &usage) == 0 ? usage.ru_nvcsw : -1;
}

#else /* POSIX ---------------------------------------------------------------------------- */

#define MONOTONIC_CLOCK CLOCK_MONOTONIC

/* Only names that identify the ABI: an unversioned libssl may be LibreSSL, and macOS aborts a
 * process that opens its own. dlopen does not search Homebrew's directories. FreeBSD has its own
 * version numbers. */
static const char *const library_names[][8] = {
    [ZKL_LIBRARY_OPENSSL3] = { "libssl.3.dylib", "/opt/homebrew/opt/openssl@3/lib/libssl.3.dylib",
                               "/usr/local/opt/openssl@3/lib/libssl.3.dylib", "libssl.so.30",
                               "libssl.so.12", "libssl.so.3", "libssl.so.35" },
    [ZKL_LIBRARY_OPENSSL4] = { "libssl.4.dylib", "/opt/homebrew/opt/openssl@4/lib/libssl.4.dylib",
                               "/usr/local/opt/openssl@4/lib/libssl.4.dylib", "libssl.so.19",
                               "libssl.so.4" },
    [ZKL_LIBRARY_GSASL] = { "libgsasl.18.dylib", "/opt/homebrew/lib/libgsasl.18.dylib",
                            "/usr/local/lib/libgsasl.18.dylib", "libgsasl.so.18" },
    /* On Intel Macs, GSSAPI has packed structures, which sasl/kerberos.h does not declare. */
    [ZKL_LIBRARY_GSSAPI] = { "/opt/homebrew/opt/krb5/lib/libgssapi_krb5.2.2.dylib",
                             "libgssapi_krb5.so.2" },
};

static ssize_t read_random(void *bytes, size_t size)
{
    int device = open("/dev/urandom", O_RDONLY | O_CLOEXEC);
    if (device < 0) return -1;
    ssize_t got = read(device, bytes, size);
    int reason = errno;
    close(device);
    errno = reason;
    return got;
}

void zkl_wipe(void *bytes, size_t size)
{
    for (volatile unsigned char *at = bytes; size > 0; size--) *at++ = 0;
}

bool zkl_is_on_read_only_tmpfs(const char *path)
{
    (void)path;
    return false;
}

bool zkl_copy_acl(const char *path, int file)
{
    (void)path;
    (void)file;
    errno = ENOTSUP;
    return false;
}

void zkl_copy_xattrs(const char *path, int file, char lost[ZKL_XATTR_NAME_SIZE])
{
    (void)path;
    (void)file;
    lost[0] = '\0';
}

long zkl_thread_sleeps(void)
{
    return -1;
}

/* macOS and OpenBSD have no posix_fallocate. */
int zkl_extend_file(int file, int64_t size, int64_t growth)
{
    static const char zeros[4096];
    while (growth > 0) {
        size_t piece = growth < (int64_t)sizeof zeros ? (size_t)growth : sizeof zeros;
        ssize_t written = pwrite(file, zeros, piece, (off_t)size);
        if (written < 0 && errno == EINTR) continue;
        if (written <= 0) return written < 0 ? errno : EIO;
        size += written;
        growth -= written;
    }
    return 0;
}

#endif /* both ---------------------------------------------------------------------------- */

int64_t zkl_monotonic_us(void)
{
    struct timespec now;
    int status = clock_gettime(MONOTONIC_CLOCK, &now);
    ZKL_ASSERT(status == 0);
    return (int64_t)now.tv_sec * 1000000 + now.tv_nsec / 1000;
}

bool zkl_secure_random(void *bytes, size_t size)
{
    for (unsigned char *at = bytes; size > 0;) {
        ssize_t got = read_random(at, size);
        if (got < 0 && errno == EINTR) continue;
        if (got == 0) errno = EIO;
        if (got <= 0) return false;
        at += got;
        size -= (size_t)got;
    }
    return true;
}

bool zkl_start_thread(void *(*run)(void *), void *argument)
{
    enum { STACK_MIN = 1024 * 1024 }; /* musl's default is 128 KiB, and Kerberos runs in here */
    pthread_t thread;
    pthread_attr_t attributes;
    sigset_t all, before;
    size_t stack;
    if (pthread_attr_init(&attributes) != 0) return false;
    pthread_attr_setdetachstate(&attributes, PTHREAD_CREATE_DETACHED);
    if (pthread_attr_getstacksize(&attributes, &stack) != 0 || stack < STACK_MIN)
        pthread_attr_setstacksize(&attributes, STACK_MIN);
    sigfillset(&all);
    pthread_sigmask(SIG_SETMASK, &all, &before);
    bool started = pthread_create(&thread, &attributes, run, argument) == 0;
    pthread_sigmask(SIG_SETMASK, &before, NULL);
    pthread_attr_destroy(&attributes);
    return started;
}

/* nginx may have its own OpenSSL, whose symbols take precedence in libraries that are opened later.
 * RTLD_DEEPBIND prevents that. AddressSanitizer and ThreadSanitizer reject the flag. */
#if defined(__SANITIZE_ADDRESS__) || defined(__SANITIZE_THREAD__)
#define USE_SANITIZER 1
#elif defined(__has_feature)
#define USE_SANITIZER (__has_feature(address_sanitizer) || __has_feature(thread_sanitizer))
#else
#define USE_SANITIZER 0
#endif
#if USE_LINUX && defined(RTLD_DEEPBIND) && !USE_SANITIZER
enum { OWN_SYMBOLS_FIRST = RTLD_DEEPBIND };
#else
enum { OWN_SYMBOLS_FIRST = 0 };
#endif

void *zkl_open_library(enum zkl_library library)
{
    bool is_openssl = library == ZKL_LIBRARY_OPENSSL3 || library == ZKL_LIBRARY_OPENSSL4;
    int flags = RTLD_NOW | RTLD_LOCAL | (is_openssl ? OWN_SYMBOLS_FIRST : 0);
    void *opened = NULL;
    for (const char *const *name = library_names[library]; *name != NULL && opened == NULL; name++)
        opened = dlopen(*name, flags);
    return opened;
}

const char *zkl_library_error(void)
{
    const char *error = dlerror();
    return error != NULL ? error : "its initialization failed";
}

bool zkl_openssl_is_shadowed(void *library)
{
#ifdef __APPLE__ /* Mach-O binds each symbol to the library that it was linked with */
    (void)library;
    return false;
#else
    static const char symbol[] = "OpenSSL_version_num";
    void *program = OWN_SYMBOLS_FIRST != 0 ? NULL : dlopen(NULL, RTLD_NOW);
    if (program == NULL) return false;
    const void *global = dlsym(program, symbol);
    dlclose(program);
    return global != NULL && global != dlsym(library, symbol);
#endif
}
