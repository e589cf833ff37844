/* The options of a Java command line: -D properties are kept, and those that only tune Java are
 * listed by name. Nothing is printed, and no error quotes a value. */
#ifndef ZKLUA_MAIN_CONFIG_JVM_FLAGS_H
#define ZKLUA_MAIN_CONFIG_JVM_FLAGS_H

#include <stdbool.h>
#include <stddef.h>

#include "main/config/zoo_cfg.h"

enum {
    ZKL_JVM_FLAGS_MAX = 1024,       /* properties, and other options */
    ZKL_JVM_TEXT_MAX = 1024 * 1024, /* bytes of one string or file of options */
    ZKL_JVM_ERROR_SIZE = ZKL_ZOO_CFG_PATH_MAX + 512
};

struct zkl_jvm_option {
    const char *name, *origin; /* "-Xmx1g"; "-javaagent", without its argument */
};

/* Zero is empty. It owns its strings. */
struct zkl_jvm_flags {
    struct zkl_jvm_property *properties; /* in order: the last of a name counts */
    size_t count;
    struct zkl_jvm_option *options;
    size_t option_count;
    /* Set by the caller for the options of a running JVM: its working directory, which is borrowed.
     * Java has accepted those, so only properties and agents are kept and no word is refused. A
     * file of options that cannot be read sets `error`, but the words after it are still added. */
    const char *process_directory;
    bool expects_argument; /* the last word was an option such as -cp */
    bool follows_secret;   /* the last word set a password, of which the next may be a part */
    char error[ZKL_JVM_ERROR_SIZE];
};

enum zkl_jvm_syntax {
    ZKL_JVM_WORDS,  /* split at white space, as a shell splits an unquoted $JVMFLAGS */
    ZKL_JVM_QUOTED, /* quotes group words, as in JAVA_TOOL_OPTIONS */
    ZKL_JVM_FILE    /* an @argument file: also comments, and escapes inside quotes */
};

/* Adds the options in `text`, and those in files named by @FILE or -XX:VMOptionsFile=FILE.
 * `origin` names the source in messages. false: see `error`. */
bool zkl_jvm_flags_add(struct zkl_jvm_flags *flags, const char *text, enum zkl_jvm_syntax syntax,
                       const char *origin);
/* The same for one word of a command line. */
bool zkl_jvm_flags_add_word(struct zkl_jvm_flags *flags, const char *word, const char *origin);

/* Replaces the value of flags->properties[index]. false: see `error`. */
bool zkl_jvm_flags_set_value(struct zkl_jvm_flags *flags, size_t index, const char *value);

/* NULL: the property is not set. */
const char *zkl_jvm_flags_get(const struct zkl_jvm_flags *flags, const char *name);

static inline struct zkl_jvm_properties zkl_jvm_flags_properties(const struct zkl_jvm_flags *flags)
{
    return (struct zkl_jvm_properties) { flags->properties, flags->count };
}

void zkl_jvm_flags_free(struct zkl_jvm_flags *flags);

#endif
