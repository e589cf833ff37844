/* The files that Java programs log in with:
 *
 *     Client {
 *         org.apache.zookeeper.server.auth.DigestLoginModule required
 *         username="bob"
 *         password="secret";
 *     };
 *
 * Comments are those of Java. */
#define _POSIX_C_SOURCE 200809L

#include <errno.h>
#include <fcntl.h>
#include <stdio.h>
#include <sys/stat.h>
#include <unistd.h>

#include "base/saved_text.h"
#include "host/input_file.h"
#include "host/portable.h"
#include "host/secret.h"
#include "sasl/internal.h"

enum kind { END, WORD, QUOTED, SYMBOL, WRONG };

struct word {
    enum kind kind;
    char symbol;
    char text[ZKL_SASL_NAME_SIZE];
};

struct reader {
    const uint8_t *at, *end;
    int line;
    const char *why; /* it is WRONG */
};

static bool is_space(uint8_t byte)
{
    return byte <= ' ';
}

/* To the next byte that is neither blank nor comment. */
static void skip(struct reader *reader)
{
    while (reader->at < reader->end) {
        size_t left = (size_t)(reader->end - reader->at);
        if (is_space(*reader->at)) {
            reader->line += *reader->at++ == '\n';
        } else if (left > 1 && memcmp(reader->at, "//", 2) == 0) {
            while (reader->at < reader->end && *reader->at != '\n' && *reader->at != '\r') {
                reader->at++;
            }
        } else if (left > 1 && memcmp(reader->at, "/*", 2) == 0) {
            const uint8_t *from = reader->at;
            reader->at += 2;
            while (reader->at < reader->end &&
                   (reader->at - from < 4 || memcmp(reader->at - 2, "*/", 2) != 0)) {
                reader->line += *reader->at++ == '\n';
            }
        } else {
            return;
        }
    }
}

/* What stands behind a backslash. */
static char read_escape(struct reader *reader)
{
    static const char names[] = "nrt", means[] = "\n\r\t";
    unsigned code = 0;
    int digits = 0;
    while (digits < 3 && reader->at < reader->end && *reader->at >= '0' && *reader->at <= '7') {
        code = code * 8 + (unsigned)(*reader->at++ - '0');
        digits++;
    }
    if (digits > 0) return (char)code;
    char byte = (char)*reader->at++;
    const char *name = strchr(names, byte);
    return name != NULL && byte != '\0' ? means[name - names] : byte;
}

/* The first reason is the cause. */
static enum kind fail(struct reader *reader, const char *why)
{
    if (reader->why == NULL) reader->why = why;
    return WRONG;
}

static enum kind read_text(struct reader *reader, struct word *word)
{
    bool is_quoted = *reader->at == '"';
    size_t size = 0;
    reader->at += is_quoted;
    for (;;) {
        bool is_end = reader->at == reader->end || *reader->at == '\n';
        if (is_quoted && is_end) return fail(reader, "unterminated quoted string");
        if (is_end ||
            (is_quoted ? *reader->at == '"'
                       : is_space(*reader->at) || strchr("{};=\"", *reader->at) != NULL)) {
            break;
        }
        char byte = (char)*reader->at++;
        if (is_quoted && byte == '\\') {
            if (reader->at == reader->end) return fail(reader, "unterminated quoted string");
            byte = read_escape(reader);
        }
        if (byte == '\0') return fail(reader, "unexpected NUL byte");
        if (size == sizeof(word->text) - 1) return fail(reader, "token longer than 1023 bytes");
        word->text[size++] = byte;
    }
    reader->at += is_quoted;
    word->text[size] = '\0';
    return is_quoted ? QUOTED : WORD;
}

static void next(struct reader *reader, struct word *word)
{
    skip(reader);
    word->symbol = '\0';
    if (reader->at == reader->end) {
        word->kind = END;
    } else if (*reader->at != '\0' && strchr("{};=", *reader->at) != NULL) {
        word->kind = SYMBOL;
        word->symbol = (char)*reader->at++;
    } else {
        word->kind = read_text(reader, word);
    }
}

static bool is_word(const struct word *word)
{
    return word->kind == WORD || word->kind == QUOTED;
}

/* What one entry is read with; a word may be a password. */
struct words {
    struct word section, module, name, value;
};

/* MODULE required name=value ... ; up to the brace. */
static bool read_modules(struct reader *reader, struct words *words, zkl_jaas_option *option,
                         void *context)
{
    for (;;) {
        next(reader, &words->module);
        if (words->module.symbol == '}') return true;
        if (!is_word(&words->module)) {
            return fail(reader, "expected the name of a login module"), false;
        }
        next(reader, &words->name);
        if (!is_word(&words->name)) {
            return fail(reader, "expected `required` after the login module"), false;
        }
        for (;;) {
            next(reader, &words->name);
            if (words->name.symbol == ';') break;
            if (!is_word(&words->name)) {
                return fail(reader, "expected an option, or ';' after the last option"), false;
            }
            next(reader, &words->value);
            if (words->value.symbol != '=') {
                return fail(reader, "expected '=' after the option name"), false;
            }
            next(reader, &words->value);
            if (!is_word(&words->value)) return fail(reader, "missing option value"), false;
            if (option == NULL) continue; /* another program's section */
            if (strstr(words->value.text, "${") != NULL) {
                return fail(reader, "${...} substitution is not supported: write the value itself"),
                       false;
            }
            if (!option(context, words->module.text, words->name.text, words->value.text)) {
                return true;
            }
        }
    }
}

/* 1: found; 0: there is none; -1: reader->why. */
static int read_sections(struct reader *reader, const char *section, struct words *words,
                         zkl_jaas_option *option, void *context)
{
    for (;;) {
        next(reader, &words->section);
        if (words->section.kind == END) return 0;
        if (words->section.symbol == ';') continue;
        if (!is_word(&words->section)) {
            return fail(reader, "expected a section name"), -1;
        }
        next(reader, &words->name);
        if (words->name.symbol != '{') {
            return fail(reader, "expected '{' after the section name"), -1;
        }
        bool is_ours = strcmp(words->section.text, section) == 0;
        if (!read_modules(reader, words, is_ours ? option : NULL, context)) return -1;
        if (is_ours) return 1;
    }
}

bool zkl_jaas_read(struct zkl_slice text, const char *section, zkl_jaas_option *option,
                   void *context, char *message)
{
    const char *problem = zkl_saved_text_begin(&text);
    if (problem != NULL) {
        snprintf(message, ZKL_SASL_MESSAGE_SIZE, "%s", problem);
        return false;
    }
    if (section == NULL || zkl_is_user_list(text))
        return zkl_user_list_read(text, option, context, message);
    struct reader reader = { text.base, text.base + text.size, 1, NULL };
    struct words words;
    int found = read_sections(&reader, section, &words, option, context);
    zkl_wipe(&words, sizeof(words));
    if (found < 0) snprintf(message, ZKL_SASL_MESSAGE_SIZE, "line %d: %s", reader.line, reader.why);
    if (found == 0)
        snprintf(message, ZKL_SASL_MESSAGE_SIZE, ZKL_JAAS_NO_SECTION "%s { ... };", section);
    return found > 0;
}

/* --- files ------------------------------------------------------------------------------ */

/* Returns 0 or -errno. Only a regular file is opened: opening a pipe would disturb its writer. */
static int check_readable(const char *name)
{
    struct stat about;
    if (stat(name, &about) != 0) return -errno;
    if (!S_ISREG(about.st_mode)) return 0;
    int file = open(name, O_RDONLY | O_NONBLOCK | O_CLOEXEC);
    if (file < 0) return -errno;
    close(file);
    return 0;
}

bool zkl_sasl_is_private(const char *file, char *message)
{
    if (strncmp(file, "FILE:", 5) == 0) file += 5;
    int status = check_readable(file);
    if (status != 0) {
        zkl_secret_explain_failure(file, status, message, ZKL_SASL_MESSAGE_SIZE);
        return false;
    }
    return !zkl_secret_is_public(file, message, ZKL_SASL_MESSAGE_SIZE);
}

bool zkl_jaas_read_file(const char *file, const char *section, zkl_jaas_option *option,
                        void *context, char *message)
{
    char why[ZKL_SASL_MESSAGE_SIZE];
    if (!zkl_sasl_is_private(file, message)) return false;
    char *text;
    size_t size;
    int status = zkl_input_file_read(file, ZKL_JAAS_FILE_MAX, &text, &size);
    bool ok = status == 0 && zkl_jaas_read((struct zkl_slice) { (const uint8_t *)text, size },
                                           section, option, context, why);
    if (status != 0) {
        snprintf(why, sizeof(why), "%s",
                 status == -EFBIG ? "too large for a JAAS file" : zkl_input_file_error(status));
    }
    zkl_input_file_free(text, size);
    if (!ok) snprintf(message, ZKL_SASL_MESSAGE_SIZE, "%.300s: %.200s", file, why);
    return ok;
}
