/* JVM options of any bytes, in each syntax and as the content of every file that they name. */
#include <errno.h>
#include <stdlib.h>
#include <string.h>

#include "main/config/cfg_file.h"
#include "main/config/jvm/jvm_flags.h"
#include "main/config/jvm/jvm_mentions.h"

static struct zkl_slice input;

/* Replaces the real one, so that no input can open a file. */
int zkl_cfg_file_read(const char *name, char **text, size_t *size)
{
    *text = name[0] != '\0' ? calloc(1, input.size + 1) : NULL;
    if (*text == NULL) return -ENOENT;
    const uint8_t *line = memchr(input.base, '\n', input.size);
    *size = line != NULL ? input.size - (size_t)(line + 1 - input.base) : 0;
    if (*size > 0) memcpy(*text, line + 1, *size);
    return 0;
}

static void on_mention(void *user, enum zkl_jvm_mention kind, const char *name, const char *value)
{
    (void)user, (void)kind;
    if (strlen(name) >= ZKL_JVM_MENTION_MAX || strlen(value) >= ZKL_JVM_MENTION_MAX)
        __builtin_trap();
}

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size);

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
    char *text = size > 0 ? calloc(1, size + 1) : NULL;
    if (text == NULL) return 0;
    memcpy(text, data, size);
    input = (struct zkl_slice) { data, size };
    zkl_jvm_mentions(input, on_mention, NULL);
    for (int syntax = ZKL_JVM_WORDS; syntax <= ZKL_JVM_FILE; syntax++) {
        struct zkl_jvm_flags flags = { .count = 0 };
        bool good = zkl_jvm_flags_add(&flags, text, (enum zkl_jvm_syntax)syntax, "JVMFLAGS");
        if (good == (flags.error[0] != '\0')) __builtin_trap();
        for (size_t i = 0; i < flags.count; i++) {
            const char *name = flags.properties[i].name;
            if (strchr(name, '=') != NULL || zkl_jvm_flags_get(&flags, name) == NULL)
                __builtin_trap();
        }
        zkl_jvm_flags_free(&flags);
    }
    free(text);
    return 0;
}
