/* Parses the numbers of a zoo.cfg as Apache ZooKeeper does.
 *
 * Apache refuses a malformed number for the keys that it parses itself. It reads most others with
 * Integer.getInteger, which accepts hexadecimal and octal, and falls back to the default. */
#include <errno.h>
#include <stdlib.h>
#include <string.h>

#include "main/config/cfg_keys.h"

/* As Java's Long.decode: a sign, then decimal, hexadecimal after 0x or #, or octal after 0. */
static bool decode(const char *text, int64_t *number)
{
    bool is_negative = text[0] == '-';
    const char *digits = text + (is_negative || text[0] == '+');
    bool has_x = digits[0] == '0' && (digits[1] == 'x' || digits[1] == 'X');
    int base = has_x || digits[0] == '#' ? 16 : digits[0] == '0' ? 8 : 10;
    if (base == 16) digits += has_x ? 2 : 1;
    const char *valid = base == 16 ? "0123456789abcdefABCDEF" : base == 8 ? "01234567" : "0123456789";
    if (digits[0] == '\0' || digits[strspn(digits, valid)] != '\0') return false;
    errno = 0;
    long long magnitude = strtoll(digits, NULL, base);
    *number = is_negative ? -magnitude : magnitude;
    return errno == 0;
}

bool zkl_cfg_parse_number(enum zkl_cfg_syntax syntax, const char *text, int64_t *number)
{
    bool is_decoded = syntax == DECODED_INT || syntax == DECODED_LONG;
    if (!(is_decoded ? decode(text, number) : zkl_cfg_whole(text, number))) return false;
    bool is_long = syntax == DECODED_LONG || syntax == DECIMAL_OR_DEFAULT;
    return is_long || (*number >= INT32_MIN && *number <= INT32_MAX);
}

/* Reports a decimal number in zoo.cfg that means something else to Apache ZooKeeper. */
static void note_difference(struct zkl_cfg_reader *reader, const struct zkl_cfg_key *row,
                            const char *value, int64_t decimal)
{
    int64_t decoded;
    if (decimal == 0 && strcmp(row->name, "minSessionTimeout") == 0) {
        zkl_cfg_conclude(reader, ZKL_CFG_DIFFERS,
                         "%s=0 means the default of 2 ticks, but no minimum to Apache ZooKeeper: "
                         "write 1 for that",
                         row->name);
    }
    if (zkl_cfg_parse_number(row->syntax, value, &decoded) && decoded == decimal) return;
    zkl_cfg_conclude(reader, ZKL_CFG_DIFFERS,
                     "%s=%s is read as %lld, but Apache ZooKeeper takes a leading zero for octal: "
                     "remove the zero",
                     row->name, value, (long long)decimal);
}

static bool bring_into_range(struct zkl_cfg_reader *reader, const struct zkl_cfg_key *row,
                             const char *value, int64_t *number)
{
    int64_t low = row->low, high = row->high;
    if (*number <= high && (*number >= low || row->below == AS_WRITTEN)) return true;
    if (*number < low && row->below == USE_DEFAULT) {
        zkl_cfg_conclude(reader, ZKL_CFG_IGNORED,
                         "%s=%s is ignored, and the default applies: the minimum is %lld",
                         row->name, value, (long long)low);
        return false;
    }
    *number = *number < low ? row->below : high;
    zkl_cfg_say(reader, ZKL_CFG_NOTE, "%s=%s is out of range, and is read as %lld", row->name,
                value, (long long)*number);
    return true;
}

/* A port that is a number out of range, or that Apache refuses. zkl_cfg_check_admin reports it. */
static bool is_invalid_port(const struct zkl_cfg_key *row, const char *value)
{
    int64_t port;
    if (!zkl_cfg_parse_number(row->syntax, value, &port)) return row->syntax == STRICT;
    return port < row->low || port > row->high;
}

bool zkl_cfg_read_number(struct zkl_cfg_reader *reader, const struct zkl_cfg_key *row,
                         const char *value, int64_t *number)
{
    const char *key = row->name;
    int64_t low = row->low, high = row->high;
    if (zkl_cfg_whole(value, number) && *number >= low && *number <= high) {
        if (row->syntax == STRICT) return true;
        if (reader->source == ZKL_CFG_FROM_FILE) {
            note_difference(reader, row, value, *number);
            return true;
        }
    }
    if ((row->flags & HTTP_PORT) && is_invalid_port(row, value)) {
        *number = ZKL_CFG_INVALID_PORT;
        return true;
    }
    if (row->syntax != STRICT && zkl_cfg_parse_number(row->syntax, value, number) &&
        (*number <= high || row->syntax != DECIMAL)) {
        return bring_into_range(reader, row, value, number);
    }
    if (row->syntax == STRICT || row->syntax == DECIMAL) {
        zkl_cfg_say(reader, ZKL_CFG_ERROR, "%s must be a whole number from %lld to %lld, not '%s'%s",
                    key, (long long)low, (long long)high, value, zkl_cfg_hint(value));
    } else {
        zkl_cfg_conclude(reader, ZKL_CFG_IGNORED,
                         "%s is ignored, and the default applies, as in Apache ZooKeeper: '%s' is "
                         "not a valid number%s",
                         key, value, zkl_cfg_hint(value));
    }
    return false;
}
