/* See member_line.h. */
#include "wire/member_line.h"

#include <string.h>

/* The position of the first `mark`, or the size of the text. */
static size_t find(struct zkl_slice text, uint8_t mark)
{
    const uint8_t *at = text.size > 0 ? memchr(text.base, mark, text.size) : NULL;
    return at != NULL ? (size_t)(at - text.base) : text.size;
}

/* Removes and returns the first `size` bytes. Skips the separator after them. */
static struct zkl_slice take(struct zkl_slice *text, size_t size)
{
    struct zkl_slice part = { text->base, size };
    size_t taken = size < text->size ? size + 1 : size;
    if (taken > 0) *text = (struct zkl_slice) { text->base + taken, text->size - taken };
    return part;
}

/* Up to the next `:` outside of brackets. */
static struct zkl_slice take_field(struct zkl_slice *text)
{
    size_t size = text->size > 0 && text->base[0] == '[' ? find(*text, ']') : 0;
    if (size == text->size) size = 0; /* the bracket is not closed */
    while (size < text->size && text->base[size] != ':') size++;
    return take(text, size);
}

struct zkl_slice zkl_without_brackets(struct zkl_slice field)
{
    if (field.size < 2 || field.base[0] != '[' || find(field, ']') != field.size - 1) return field;
    return (struct zkl_slice) { field.base + 1, field.size - 2 };
}

/* Apache ZooKeeper allows spaces around a role. */
static struct zkl_slice trim_role(struct zkl_slice field)
{
    field = zkl_without_brackets(field);
    while (field.size > 0 && field.base[field.size - 1] <= ' ') field.size--;
    while (field.size > 0 && field.base[0] <= ' ') take(&field, 0);
    return field;
}

static bool is_observer(struct zkl_slice field)
{
    static const char word[] = "observer";
    field = trim_role(field);
    if (field.size != sizeof word - 1) return false;
    for (size_t i = 0; i < field.size; i++) {
        if ((field.base[i] | 0x20) != word[i]) return false;
    }
    return true;
}

static bool names_observer(struct zkl_slice addresses)
{
    while (addresses.size > 0) {
        struct zkl_slice address = take(&addresses, find(addresses, '|'));
        take(&address, find(address, ':')); /* a host may have that name */
        while (address.size > 0) {
            if (is_observer(take(&address, find(address, ':')))) return true;
        }
    }
    return false;
}

/* Java's String.split drops empty fields at the end. */
static struct zkl_slice without_trailing(struct zkl_slice text, uint8_t separator)
{
    while (text.size > 0 && text.base[text.size - 1] == separator) text.size--;
    return text;
}

/* The port follows the last `:`, so an IPv6 address needs no brackets here. */
static struct zkl_client_part split_client(struct zkl_slice text)
{
    struct zkl_client_part part = { .text = text };
    text = without_trailing(text, ':');
    size_t at = text.size;
    while (at > 0 && text.base[at - 1] != ':') at--;
    part.has_host = at > 0;
    part.host = at > 0 ? take(&text, at - 1) : (struct zkl_slice) { text.base, 0 };
    part.port = zkl_without_brackets(text);
    return part;
}

struct zkl_member_line zkl_member_line_split(struct zkl_slice value)
{
    struct zkl_member_line line = { .field_count = 0 };
    value = without_trailing(value, ';');
    line.addresses = without_trailing(take(&value, find(value, ';')), '|');
    line.clients[0] = split_client(take(&value, find(value, ';')));
    line.clients[1] = split_client(value);

    struct zkl_slice first = { line.addresses.base, find(line.addresses, '|') };
    line.has_several_addresses = first.size < line.addresses.size;
    first = without_trailing(first, ':');
    line.is_observer = names_observer(line.addresses);
    /* A fifth field is one too many; counting on would rescan the text for each open bracket. */
    for (struct zkl_slice rest = first; rest.size > 0 && line.field_count < 5; take_field(&rest)) {
        line.field_count++;
    }
    line.host = take_field(&first);
    line.quorum_port = zkl_without_brackets(take_field(&first));
    line.election_port = zkl_without_brackets(take_field(&first));
    line.role = trim_role(take_field(&first));
    return line;
}
