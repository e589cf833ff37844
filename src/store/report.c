/* Sentences for a person: what is wrong, in which file, where in it, and what to do. The line
 * that says why a call failed stands first, warnings below it. */
#include <errno.h>
#include <stdarg.h>
#include <stdio.h>
#include <string.h>

#include "base/remedies.h"
#include "store/internal.h"

void zkl_warn(struct zkl_store_report *report, const char *format, ...)
{
    size_t used = strlen(report->text);
    if (used > 0 && used + 1 < sizeof report->text) report->text[used++] = '\n';
    va_list arguments;
    va_start(arguments, format);
    vsnprintf(report->text + used, sizeof report->text - used, format, arguments);
    va_end(arguments);
}

/* `status`: -errno, whose words go behind it; 0: none. */
static void put_first(struct zkl_store_report *report, int status, const char *format,
                      va_list arguments)
{
    char below[sizeof report->text];
    memcpy(below, report->text, sizeof below);
    int size = vsnprintf(report->text, sizeof report->text, format, arguments);
    if (status != 0 && size > 0 && (size_t)size < sizeof report->text) {
        snprintf(report->text + size, sizeof report->text - (size_t)size, ": %s",
                 strerror(-status));
    }
    if (below[0] != 0) zkl_warn(report, "%s", below);
}

void zkl_headline(struct zkl_store_report *report, const char *format, ...)
{
    va_list arguments;
    va_start(arguments, format);
    put_first(report, 0, format, arguments);
    va_end(arguments);
}

void zkl_extend_headline(struct zkl_store_report *report, const char *format, ...)
{
    char below[sizeof report->text];
    size_t size = strcspn(report->text, "\n");
    snprintf(below, sizeof below, "%s", report->text + size + (report->text[size] != 0));
    va_list arguments;
    va_start(arguments, format);
    vsnprintf(report->text + size, sizeof report->text - size, format, arguments);
    va_end(arguments);
    if (below[0] != 0) zkl_warn(report, "%s", below);
}

int zkl_damaged(struct zkl_store_report *report, int64_t zxid_first, int64_t zxid_last,
                const char *format, ...)
{
    va_list arguments;
    va_start(arguments, format);
    put_first(report, 0, format, arguments);
    va_end(arguments);
    report->damaged = true;
    report->zxid_first = zxid_first;
    report->zxid_last = zxid_last;
    return -EBADMSG;
}

const char *zkl_write_remedy(int status)
{
    switch (-status) {
    case EMFILE:
        return ZKL_EMFILE_REMEDY;
    case ENFILE:
        return ZKL_ENFILE_REMEDY;
    case ENOMEM:
        return "give the server more memory";
    case EACCES:
    case EPERM:
        return "check the directory's permissions and file system";
    case EFBIG:
        return ZKL_EFBIG_REMEDY;
    case ENOSPC:
    case EDQUOT:
    case EROFS:
    case EIO:
        return "free space or replace the disk";
    default:
        return "correct this error";
    }
}

int zkl_failed(struct zkl_store_report *report, int status, const char *format, ...)
{
    va_list arguments;
    va_start(arguments, format);
    put_first(report, status, format, arguments);
    va_end(arguments);
    const char *remedy = zkl_write_remedy(status);
    bool is_limit = status == -EMFILE || status == -ENFILE || status == -EFBIG;
    if (is_limit && strstr(report->text, remedy) == NULL)
        zkl_extend_headline(report, "; %s", remedy);
    return status;
}
