/* The functions that musl lacks and that Debian's builds of Lua, libuv and busted's modules call. */
#include <fcntl.h>
#include <stdarg.h>
#include <stdio.h>

int __fprintf_chk(FILE *stream, int flag, const char *format, ...)
{
    (void)flag;
    va_list values;
    va_start(values, format);
    int count = vfprintf(stream, format, values);
    va_end(values);
    return count;
}

int __snprintf_chk(char *text, size_t size, int flag, size_t room, const char *format, ...)
{
    (void)flag;
    (void)room;
    va_list values;
    va_start(values, format);
    int count = vsnprintf(text, size, format, values);
    va_end(values);
    return count;
}

int __sprintf_chk(char *text, int flag, size_t room, const char *format, ...)
{
    (void)flag;
    (void)room;
    va_list values;
    va_start(values, format);
    int count = vsprintf(text, format, values);
    va_end(values);
    return count;
}

/* With this version, libuv avoids the features of later ones. */
const char *gnu_get_libc_version(void)
{
    return "2.0";
}

long __fdelt_chk(long descriptor)
{
    return descriptor / (8 * (long)sizeof(long));
}

int fcntl64(int descriptor, int command, long argument)
{
    return fcntl(descriptor, command, argument);
}
