/* See jvm_mentions.h. */
#include "main/config/jvm/jvm_mentions.h"

#include <ctype.h>
#include <string.h>

#include "base/saved_text.h"

static bool is_one_of(uint8_t byte, const char *set)
{
    return byte != '\0' && strchr(set, byte) != NULL;
}

/* Copies the letters, digits and dots at `at`, and returns where they end. */
static size_t copy_word(struct zkl_slice line, size_t at, char word[ZKL_JVM_MENTION_MAX])
{
    size_t size = 0;
    for (; at < line.size && (isalnum(line.base[at]) || is_one_of(line.base[at], "._-")); at++) {
        if (size < ZKL_JVM_MENTION_MAX - 1) word[size++] = (char)line.base[at];
    }
    word[size] = '\0';
    return at;
}

static bool has_at(struct zkl_slice line, size_t at, const char *text)
{
    return line.size - at >= strlen(text) && memcmp(line.base + at, text, strlen(text)) == 0;
}

/* Copies the text at `at` without its quotes, up to an unquoted one of `ends`, and returns that place. */
static size_t copy_shell_word(struct zkl_slice line, size_t at, const char *ends,
                              char word[ZKL_JVM_MENTION_MAX])
{
    size_t size = 0;
    for (uint8_t quote = 0; at < line.size && (quote != 0 || !is_one_of(line.base[at], ends));
         at++) {
        if (quote != 0 ? line.base[at] == quote : is_one_of(line.base[at], "\"'")) {
            quote = quote != 0 ? 0 : line.base[at];
        } else if (size < ZKL_JVM_MENTION_MAX) {
            word[size++] = (char)line.base[at];
        }
    }
    word[size < ZKL_JVM_MENTION_MAX ? size : 0] = '\0';
    return at;
}

static bool begins_command(struct zkl_slice line, size_t at)
{
    static const char *const keywords[] = { "then", "else", "do", "if" };
    while (at > 0 && is_one_of(line.base[at - 1], " \t")) at--;
    for (size_t i = 0; i < sizeof keywords / sizeof keywords[0]; i++) {
        size_t size = strlen(keywords[i]);
        if (at >= size && has_at(line, at - size, keywords[i])) return true;
    }
    return at == 0 || is_one_of(line.base[at - 1], ";&|{()");
}

#define WORD_ENDS " \t;&|)"
enum { NAME_SPAN = 2 * ZKL_JVM_MENTION_MAX };

/* Copies the name of the file that is included at `at`. false: there is none. */
static bool copy_include(struct zkl_slice line, size_t at, char name[ZKL_JVM_MENTION_MAX])
{
    static const char option[] = "-XX:VMOptionsFile=";
    uint8_t before = at > 0 ? line.base[at - 1] : ' ';
    struct zkl_slice head = line; /* bounds the work for each byte of the line */
    if (head.size - at > NAME_SPAN) head.size = at + NAME_SPAN;
    size_t start = at + (line.base[at] == '.' ? 1 : has_at(line, at, "source") ? 6 : 0);
    if (start > at && start < line.size && is_one_of(line.base[start], " \t") && !isalnum(before) &&
        begins_command(line, at)) {
        while (start < line.size && is_one_of(line.base[start], " \t")) start++;
        return copy_shell_word(head, start, WORD_ENDS, name) > start;
    }
    start = at + (line.base[at] == '@' ? 1 : has_at(line, at, option) ? strlen(option) : 0);
    if (start == at || !is_one_of(before, " \t\"'=(")) return false;
    if (start < line.size && is_one_of(line.base[start], "\"'")) start++;
    return copy_shell_word(head, start, WORD_ENDS "\"'", name) > start;
}

/* Copies the name of the file whose content is substituted at `at`. false: there is none. */
static bool copy_substituted(struct zkl_slice line, size_t at, char name[ZKL_JVM_MENTION_MAX])
{
    static const char *const forms[] = { "$(cat ", "`cat ", "$(<" };
    if (line.size - at > NAME_SPAN) line.size = at + NAME_SPAN;
    for (size_t i = 0; i < sizeof forms / sizeof forms[0]; i++) {
        if (!has_at(line, at, forms[i])) continue;
        size_t start = at + strlen(forms[i]);
        while (start < line.size && is_one_of(line.base[start], " \t")) start++;
        return copy_shell_word(line, start, WORD_ENDS "`", name) > start;
    }
    return false;
}

static void search_line(struct zkl_slice line, zkl_jvm_mention_fn *each, void *user)
{
    char name[ZKL_JVM_MENTION_MAX], value[ZKL_JVM_MENTION_MAX];
    bool is_in_property = false; /* there, a password may begin with '@' */
    bool names_flags = false; /* other lines substitute process IDs and passwords */
    size_t client_end = 0;
    for (size_t at = 0; at + 2 < line.size; at++) {
        uint8_t before = at > 0 ? line.base[at - 1] : ' ';
        if (line.base[at] == '#' && is_one_of(before, " \t")) return;
        if (is_one_of(before, " \t")) is_in_property = false;
        if (at >= client_end && is_one_of(before, " \t;") && has_at(line, at, "CLIENT_JVMFLAGS"))
            client_end = copy_shell_word(line, at, WORD_ENDS, name);
        names_flags = names_flags || has_at(line, at, "FLAGS") || has_at(line, at, "_OPTS");
        if (!is_in_property && at >= client_end &&
            (copy_include(line, at, name) || (names_flags && copy_substituted(line, at, name))))
            each(user, ZKL_JVM_INCLUDE, name, "");
        if (!has_at(line, at, "-D") || isalnum(before)) continue;
        size_t end = copy_word(line, at + 2, name);
        at = end - 1;
        while (end < line.size && is_one_of(line.base[end], "=\"'")) end++;
        copy_word(line, end, value);
        is_in_property = true;
        each(user, at < client_end ? ZKL_JVM_CLIENT_PROPERTY : ZKL_JVM_PROPERTY, name, value);
    }
}

const char *zkl_jvm_mentions(struct zkl_slice text, zkl_jvm_mention_fn *each, void *user)
{
    const char *why = zkl_saved_text_begin(&text);
    while (why == NULL && text.size > 0) search_line(zkl_saved_text_line(&text), each, user);
    return why;
}
