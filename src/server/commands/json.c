/* JSON, piece by piece: see json.h. */
#include "server/commands/json.h"

#include "base/utf8.h"

/* --- the shape ------------------------------------------------------------------ */

static void put_line(struct zkl_text *text)
{
    zkl_text_put(text, "\n");
    for (size_t i = 0; i < text->json.depth; i++) zkl_text_put(text, "  ");
}

/* Arrays go on in their line. */
static void put_place(struct zkl_text *text)
{
    struct zkl_json *json = &text->json;
    if (!text->full) { /* all before it is whole */
        json->whole = text->size;
        json->whole_depth = json->depth;
        json->whole_first = json->first;
    }
    if (!json->first) zkl_text_put(text, ",");
    if (json->closers[json->depth - 1] == '}') put_line(text);
    else zkl_text_put(text, " ");
    json->first = false;
}

static void put_bracket(struct zkl_text *text, char bracket)
{
    struct zkl_json *json = &text->json;
    ZKL_ASSERT(json->depth < ZKL_JSON_DEPTH_MAX);
    zkl_text_bytes(text, &bracket, 1);
    if (!text->full) json->closers[json->depth] = bracket == '{' ? '}' : ']'; /* else `cut` needs the old */
    json->depth++;
    json->first = true;
}

void zkl_json_close(struct zkl_text *text)
{
    struct zkl_json *json = &text->json;
    char closer = json->closers[--json->depth];
    if (closer == '}' && !json->first) put_line(text);
    else zkl_text_put(text, " ");
    zkl_text_bytes(text, &closer, 1);
    json->first = false;
}

void zkl_json_next(struct zkl_text *text, const char *name)
{
    put_place(text);
    if (name == NULL) return;
    zkl_text_put(text, "\"");
    zkl_text_put(text, name);
    zkl_text_put(text, "\" : ");
}

void zkl_json_open(struct zkl_text *text, const char *name, char bracket)
{
    zkl_json_next(text, name);
    put_bracket(text, bracket);
}

void zkl_json_open_number(struct zkl_text *text, int64_t name)
{
    put_place(text);
    zkl_text_put(text, "\"");
    zkl_text_i64(text, name);
    zkl_text_put(text, "\" : ");
    put_bracket(text, '[');
}

void zkl_json_open_path(struct zkl_text *text, struct zkl_slice name)
{
    put_place(text);
    zkl_json_string(text, name);
    zkl_text_put(text, " : ");
    put_bracket(text, '[');
}

void zkl_json_begin(struct zkl_text *text)
{
    put_bracket(text, '{');
}

/* Behind what was cut there is room again for the little that ends it. */
static void cut(struct zkl_text *text)
{
    struct zkl_json *json = &text->json;
    text->buffer->end -= text->size - json->whole;
    text->size = 0;
    text->full = false;
    json->depth = json->whole_depth;
    json->first = json->whole_first;
    while (json->depth > 1) zkl_json_close(text);
    zkl_json_bool(text, "truncated", true);
}

void zkl_json_end(struct zkl_text *text)
{
    if (text->full && !text->starved) cut(text);
    ZKL_ASSERT(text->json.depth == 1);
}

/* --- values ----------------------------------------------------------------------- */

/* A string may hold any character but these; bytes that are no UTF-8 are told as they are. */
static bool is_plain(uint8_t byte, bool is_utf8)
{
    return byte >= 0x20 && byte != '"' && byte != '\\' && byte != 0x7f && (byte < 0x80 || is_utf8);
}

static void put_escaped(struct zkl_text *text, uint8_t byte)
{
    static const char DIGITS[] = "0123456789abcdef";
    char escaped[] = { '\\', 'u', '0', '0', DIGITS[byte >> 4], DIGITS[byte & 15] };
    if (byte == '"' || byte == '\\') zkl_text_bytes(text, (char[]) { '\\', (char)byte }, 2);
    else zkl_text_bytes(text, escaped, sizeof escaped);
}

void zkl_json_inside(struct zkl_text *text, struct zkl_slice bytes)
{
    bool is_utf8 = zkl_utf8_is_valid(bytes);
    for (size_t at = 0; at < bytes.size && !text->full;) {
        size_t plain = at;
        while (plain < bytes.size && is_plain(bytes.base[plain], is_utf8)) plain++;
        zkl_text_bytes(text, bytes.base + at, plain - at);
        if (plain < bytes.size) put_escaped(text, bytes.base[plain++]);
        at = plain;
    }
}

void zkl_json_string(struct zkl_text *text, struct zkl_slice bytes)
{
    zkl_text_put(text, "\"");
    zkl_json_inside(text, bytes);
    zkl_text_put(text, "\"");
}

void zkl_json_number(struct zkl_text *text, const char *name, int64_t number)
{
    zkl_json_next(text, name);
    zkl_text_i64(text, number);
}

void zkl_json_bool(struct zkl_text *text, const char *name, bool value)
{
    zkl_json_next(text, name);
    zkl_text_put(text, value ? "true" : "false");
}

void zkl_json_words(struct zkl_text *text, const char *name, struct zkl_slice words)
{
    zkl_json_next(text, name);
    zkl_json_string(text, words);
}
