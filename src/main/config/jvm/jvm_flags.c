/* See jvm_flags.h. */
#define _GNU_SOURCE /* asprintf, explicit_bzero, O_PATH */

#include "main/config/jvm/jvm_flags.h"

#include <errno.h>
#include <fcntl.h>
#include <limits.h>
#include <stdarg.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>
#include <unistd.h>

#include "base/saved_text.h"
#include "host/input_file.h"
#include "main/config/cfg_file.h"
#include "main/config/cfg_secrets.h"

#define SPACE " \t\r\n\f"
#define OPTIONS_FILE "-XX:VMOptionsFile="

__attribute__((format(printf, 2, 3))) static bool fail(struct zkl_jvm_flags *flags,
                                                       const char *format, ...)
{
    if (flags->error[0] != '\0') return false; /* the first error is the one that is reported */
    va_list arguments;
    va_start(arguments, format);
    vsnprintf(flags->error, sizeof flags->error, format, arguments);
    va_end(arguments);
    return false;
}

static bool begins(const char *text, const char *prefix)
{
    return strncmp(text, prefix, strlen(prefix)) == 0;
}

/* --- one option --------------------------------------------------------------------------- */

/* One block: `size` bytes of `text`, then *origin, which is pointed to its copy. */
static char *copy_with_origin(const char *text, size_t size, const char **origin)
{
    size_t origin_size = strlen(*origin) + 1;
    char *block = malloc(size + 1 + origin_size);
    if (block == NULL) return NULL;
    memcpy(block, text, size);
    block[size] = '\0';
    *origin = memcpy(block + size + 1, *origin, origin_size);
    return block;
}

static bool add_property(struct zkl_jvm_flags *flags, const char *text, const char *origin)
{
    if (flags->properties == NULL)
        flags->properties = calloc(ZKL_JVM_FLAGS_MAX, sizeof *flags->properties);
    char *name = flags->properties != NULL ? copy_with_origin(text, strlen(text), &origin) : NULL;
    if (name == NULL) return fail(flags, "out of memory");
    char *value = name + strcspn(name, "=");
    if (*value == '=') *value++ = '\0';
    flags->properties[flags->count++] = (struct zkl_jvm_property) { name, value, origin };
    flags->follows_secret = zkl_cfg_may_be_secret(name);
    return true;
}

static bool add_option(struct zkl_jvm_flags *flags, const char *word, const char *origin)
{
    size_t size = strcspn(word, begins(word, "-XX:") ? "=" : "=:");
    size_t secret_end = zkl_secret_word_end(word);
    if (secret_end > 0 && secret_end < size) size = secret_end;
    if (flags->options == NULL) flags->options = calloc(ZKL_JVM_FLAGS_MAX, sizeof *flags->options);
    const char *name = flags->options != NULL ? copy_with_origin(word, size, &origin) : NULL;
    if (name == NULL) return fail(flags, "out of memory");
    flags->options[flags->option_count++] = (struct zkl_jvm_option) { name, origin };
    return true;
}

/* Whether the word up to its first '=' or ':' is in the list, which has a space around each. */
static bool is_listed(const char *word, const char *list)
{
    char name[32];
    size_t size = strcspn(word, "=:");
    if (size > sizeof name - 3) return false;
    snprintf(name, sizeof name, " %.*s ", (int)size, word);
    return strstr(list, name) != NULL;
}

/* The name of the last property as it may be printed; "" unless it has this origin. */
static const char *show_last_property(const struct zkl_jvm_flags *flags, const char *origin,
                                      char shown[ZKL_CFG_SHOWN_NAME_SIZE])
{
    struct zkl_cfg_position position = { .is_in_jvm = true };
    const char *name = "";
    for (size_t i = 0; i < flags->count; i++) {
        const struct zkl_jvm_property *property = &flags->properties[i];
        name = zkl_cfg_shown_name(&position, property->name, property->value, shown);
        if (strcmp(property->origin, origin) != 0) name = "";
    }
    return name;
}

/* Java refuses any other word too. Ignoring it would drop a mistyped -D. */
static bool add_plain_word(struct zkl_jvm_flags *flags, const char *word, const char *origin)
{
    static const char with_argument[] =
        " -cp -classpath --class-path -p --module-path --upgrade-module-path --add-modules"
        " --add-opens --add-exports --add-reads --patch-module --limit-modules"
        " --enable-native-access ";
    static const char alone[] =
        " -server -client -d64 -verbose -verbosegc -showversion --show-version -ea -da -esa -dsa"
        " -enableassertions -disableassertions -enablesystemassertions -disablesystemassertions"
        " -agentlib -agentpath -javaagent -noverify -noclassgc --illegal-access --enable-preview"
        " --finalization --sun-misc-unsafe-memory-access --illegal-native-access ";
    bool follows_secret = flags->follows_secret;
    flags->follows_secret = false;
    bool is_agent = is_listed(word, " -javaagent -agentlib -agentpath ");
    if (flags->process_directory != NULL && !begins(word, "-D") && !is_agent) return true;
    if (flags->expects_argument) {
        flags->expects_argument = false;
        return true;
    }
    if (flags->count + flags->option_count == ZKL_JVM_FLAGS_MAX)
        return fail(flags, "%s: too many JVM options: the limit is %d", origin, ZKL_JVM_FLAGS_MAX);
    if (begins(word, "-D")) return add_property(flags, word + 2, origin);
    bool has_argument = is_listed(word, with_argument);
    flags->expects_argument = has_argument && strchr(word, '=') == NULL;
    if (has_argument || is_listed(word, alone)) return add_option(flags, word, origin);
    if (begins(word, "-X") || begins(word, "-ms") || begins(word, "-mx")) {
        /* After a password, only a size such as -Xmx1g or a -XX: option is surely no part of it. */
        const char *rest = word + strnlen(word, word[1] == 'X' ? strlen("-Xmx") : strlen("-mx"));
        bool is_plain = begins(word, "-XX:") || rest[zkl_cfg_plain_size(rest)] == '\0';
        return add_option(flags, follows_secret && !is_plain ? "-" ZKL_CFG_HIDDEN : word, origin);
    }
    char shown[ZKL_CFG_SHOWN_NAME_SIZE];
    if (word[0] == '-' && strchr(word, '=') != NULL && !follows_secret) {
        const char *name = zkl_cfg_shown_option(word, shown);
        return fail(flags, "%s: %s is not a JVM option; write a property as -Dname=value%s", origin,
                    name, strstr(name, ZKL_CFG_HIDDEN) != NULL ? " (" ZKL_HIDDEN_REASON ")" : "");
    }
    /* It may be the second half of a password. */
    const char *last = show_last_property(flags, origin, shown);
    return fail(flags,
                "%s: a word%s%s is not a JVM option; check for a space in a value, a stray quote "
                "or a missing -D (the word is not shown, because it may be a password)",
                origin, last[0] != '\0' ? " after -D" : "", last);
}

/* --- words -------------------------------------------------------------------------------- */

/* A text that is split in place. */
struct words {
    char *at;
    enum zkl_jvm_syntax syntax;
    bool has_open_quote;
};

/* Copies the character after a backslash at `from`, and returns what follows it. */
static char *unescape(char *from, char **to)
{
    static const char letters[] = "nrtf", controls[] = "\n\r\t\f";
    char next = from[1];
    if (next == '\0') return from + 1;
    if (next == '\n' || next == '\r') return from + 1 + strspn(from + 1, SPACE);
    const char *letter = strchr(letters, next);
    if (letter != NULL) next = controls[letter - letters];
    *(*to)++ = next;
    return from + 2;
}

/* NULL: there is no more. */
static char *next_word(struct words *words)
{
    bool is_file = words->syntax == ZKL_JVM_FILE;
    char *from = words->at + strspn(words->at, SPACE);
    while (is_file && *from == '#') {
        from += strcspn(from, "\r\n");
        from += strspn(from, SPACE);
    }
    if (*from == '\0') return NULL;
    char *word = from, *to = from;
    char quote = '\0';
    while (*from != '\0' && (quote != '\0' || strchr(SPACE, *from) == NULL)) {
        if (is_file && (*from == '\n' || *from == '\r')) break; /* which ends a quote there */
        if (is_file && quote != '\0' && *from == '\\') {
            from = unescape(from, &to);
        } else if (*from == quote) {
            quote = '\0';
            from++;
        } else if (quote == '\0' && words->syntax != ZKL_JVM_WORDS &&
                   strchr("\"'", *from) != NULL) {
            quote = *from++;
        } else {
            *to++ = *from++;
        }
    }
    words->has_open_quote = quote != '\0' && !is_file;
    words->at = *from != '\0' ? from + 1 : from;
    *to = '\0';
    return word;
}

/* The file of options that `word` names, or NULL. */
static const char *named_file(const char *word)
{
    if (word[0] == '@') return word + 1;
    return begins(word, OPTIONS_FILE) ? word + strlen(OPTIONS_FILE) : NULL;
}

/* Any user's process can name any file, so only a regular one is opened: a FIFO would block, and
 * /dev/stdin would be our own. Returns 0 or -errno. */
static int read_regular_file(const char *name, char **text, size_t *size)
{
    char opened[32];
    struct stat about;
    int file = open(name, O_PATH | O_CLOEXEC);
    if (file < 0) return -errno;
    snprintf(opened, sizeof opened, "/proc/self/fd/%d", file);
    bool is_safe = (fstat(file, &about) == 0 && S_ISREG(about.st_mode)) ||
                   strcmp(name, "/dev/null") == 0;
    int status = is_safe ? zkl_cfg_file_read(opened, text, size) : -ESPIPE;
    close(file);
    return status;
}

static bool add_file(struct zkl_jvm_flags *flags, const char *name, enum zkl_jvm_syntax syntax,
                     const char *origin)
{
    char *text = NULL;
    size_t size = 0;
    int status = flags->process_directory != NULL ? read_regular_file(name, &text, &size)
                                                  : zkl_cfg_file_read(name, &text, &size);
    if (text == NULL) {
        return fail(flags, "%s: cannot read %s: %s", origin, name,
                    status == -ESPIPE ? "not a regular file" : zkl_input_file_error(status));
    }
    struct zkl_slice rest = { (const uint8_t *)text, size };
    const char *wrong = zkl_saved_text_begin(&rest);
    if (wrong == NULL && memchr(text, '\0', size) != NULL) wrong = "not a text file";
    bool good = wrong == NULL || fail(flags, "%s: %s", name, wrong);
    struct words words = { text + (size - rest.size), syntax, false };
    for (const char *word; good && (word = next_word(&words)) != NULL;) {
        if (words.has_open_quote)
            good = fail(flags, "%s: a quote is not closed", name);
        else if (syntax == ZKL_JVM_FILE && begins(word, OPTIONS_FILE))
            good = zkl_jvm_flags_add_word(flags, word,
                                          name); /* the only nesting that Java allows */
        else if (named_file(word) != NULL)
            good = fail(flags, "%s: a file of JVM options cannot name another", name);
        else
            good = add_plain_word(flags, word, name);
    }
    explicit_bzero(text, size);
    free(text);
    return good;
}

bool zkl_jvm_flags_add_word(struct zkl_jvm_flags *flags, const char *word, const char *origin)
{
    const char *file = named_file(word);
    if (file == NULL) return add_plain_word(flags, word, origin);
    if (flags->follows_secret && word[0] == '@' && zkl_cfg_is_misplaced_password(file) &&
        flags->process_directory == NULL) {
        return add_plain_word(flags, word, origin); /* which refuses it without quoting it */
    }
    char path[2 * PATH_MAX];
    if (flags->process_directory != NULL && file[0] != '/') {
        snprintf(path, sizeof path, "%s/%s", flags->process_directory, file);
        file = path;
    }
    return add_file(flags, file, word[0] == '@' ? ZKL_JVM_FILE : ZKL_JVM_QUOTED, origin) ||
           flags->process_directory != NULL;
}

bool zkl_jvm_flags_add(struct zkl_jvm_flags *flags, const char *text, enum zkl_jvm_syntax syntax,
                       const char *origin)
{
    size_t size = strlen(text);
    if (size > ZKL_JVM_TEXT_MAX)
        return fail(flags, "%s is too long: the limit is %d bytes", origin, ZKL_JVM_TEXT_MAX);
    char *copy = strdup(text);
    if (copy == NULL) return fail(flags, "out of memory");
    struct words words = { copy, syntax, false };
    bool good = true;
    for (const char *word; good && (word = next_word(&words)) != NULL;) {
        good = words.has_open_quote ? fail(flags, "%s: a quote is not closed", origin)
                                    : zkl_jvm_flags_add_word(flags, word, origin);
    }
    explicit_bzero(copy, size);
    free(copy);
    if (good && flags->expects_argument)
        return fail(flags, "%s: the last option lacks its argument", origin);
    return good;
}

/* --- the result --------------------------------------------------------------------------- */

const char *zkl_jvm_flags_get(const struct zkl_jvm_flags *flags, const char *name)
{
    for (size_t i = flags->count; i-- > 0;) {
        if (strcmp(flags->properties[i].name, name) == 0) return flags->properties[i].value;
    }
    return NULL;
}

static void free_property(const struct zkl_jvm_property *property)
{
    char *block = (char *)(uintptr_t)property->name;
    explicit_bzero(block, (size_t)(property->origin - block));
    free(block);
}

bool zkl_jvm_flags_set_value(struct zkl_jvm_flags *flags, size_t index, const char *value)
{
    struct zkl_jvm_property *property = &flags->properties[index];
    char *block;
    if (asprintf(&block, "%s%c%s%c%s", property->name, 0, value, 0, property->origin) < 0)
        return fail(flags, "out of memory");
    free_property(property);
    property->name = block;
    property->value = block + strlen(block) + 1;
    property->origin = property->value + strlen(property->value) + 1;
    return true;
}

void zkl_jvm_flags_free(struct zkl_jvm_flags *flags)
{
    for (size_t i = 0; i < flags->count; i++) free_property(&flags->properties[i]);
    for (size_t i = 0; i < flags->option_count; i++)
        free((void *)(uintptr_t)flags->options[i].name);
    free(flags->properties);
    free(flags->options);
    flags->properties = NULL;
    flags->options = NULL;
    flags->count = flags->option_count = 0;
}
