#include "main/config/cfg_reader.h"

#include <ctype.h>
#include <errno.h>
#include <stdarg.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "main/config/cfg_redact.h"

void zkl_cfg_record(struct zkl_cfg_reader *reader, enum zkl_cfg_outcome outcome, const char *why)
{
    const struct zkl_cfg_input *input = reader->input;
    if (outcome == ZKL_CFG_REFUSED) reader->errors++;
    if (reader->setting != NULL) {
        if (outcome < reader->setting->outcome) return;
        reader->setting->outcome = outcome;
        snprintf(reader->why, sizeof reader->why, "%s", why);
    } else if (input->report != NULL) {
        struct zkl_cfg_setting finding = {
            .name = "",
            .origin = reader->line > 0 ? reader->file : NULL,
            .line = reader->line,
            .outcome = outcome,
            .why = why,
        };
        input->report(input->user, &finding);
    }
}

__attribute__((format(printf, 3, 0))) static void tell(struct zkl_cfg_reader *reader,
                                                       enum zkl_cfg_outcome outcome,
                                                       const char *format, va_list values)
{
    const struct zkl_cfg_input *input = reader->input;
    char text[sizeof reader->why];
    const char *file = reader->setting != NULL ? reader->setting->origin : reader->file;
    int at = 0;
    if (reader->source == ZKL_CFG_FROM_JVM) {
        at = snprintf(text, sizeof text, "%.1000s: ", reader->setting->origin);
    } else if (file != NULL && reader->line > 0) {
        at = snprintf(text, sizeof text, "%.1000s:%d: ", file, reader->line);
    }
    bool is_excused = reader->is_lenient && outcome == ZKL_CFG_REFUSED;
    int start = is_excused
                    ? snprintf(text, sizeof text, "%.200s is ignored: ", reader->setting->name)
                    : at;
    if (is_excused) outcome = ZKL_CFG_IGNORED;
    vsnprintf(text + start, sizeof text - (size_t)start, format, values);
    const char *reason = NULL;
    if (reader->value != NULL && zkl_cfg_redact(text + start, format, reader->value)) {
        reader->setting->value = NULL;
        reason = reader->why_hidden;
    } else if (reader->setting != NULL && strstr(reader->setting->name, ZKL_CFG_HIDDEN) != NULL &&
               strstr(text, ZKL_CFG_HIDDEN) != NULL && strstr(text, ZKL_HIDDEN_REASON) == NULL) {
        reason = ZKL_HIDDEN_REASON;
    }
    size_t size = strlen(text);
    if (reason != NULL) snprintf(text + size, sizeof text - size, " (%s)", reason);
    for (char *byte = text; *byte != '\0'; byte++) { /* an escape in a key can yield any byte */
        if (iscntrl((unsigned char)*byte) && *byte != '\t') *byte = '?';
    }
    zkl_cfg_record(reader, outcome, text + at);
    if (input->tell == NULL) return;
    input->tell(input->user, outcome == ZKL_CFG_REFUSED ? ZKL_CFG_ERROR : ZKL_CFG_NOTE,
                at > 0 ? 0 : reader->line, text);
}

void zkl_cfg_say(struct zkl_cfg_reader *reader, enum zkl_cfg_level level, const char *format, ...)
{
    va_list values;
    va_start(values, format);
    tell(reader, level == ZKL_CFG_ERROR ? ZKL_CFG_REFUSED : ZKL_CFG_APPLIED, format, values);
    va_end(values);
}

void zkl_cfg_conclude(struct zkl_cfg_reader *reader, enum zkl_cfg_outcome outcome,
                      const char *format, ...)
{
    va_list values;
    va_start(values, format);
    tell(reader, outcome, format, values);
    va_end(values);
}

bool zkl_cfg_whole(const char *text, int64_t *number)
{
    const char *digits = text + (text[0] == '-' || text[0] == '+');
    if (digits[0] == '\0' || digits[strspn(digits, "0123456789")] != '\0') return false;
    errno = 0;
    long long value = strtoll(text, NULL, 10);
    *number = value;
    return errno == 0;
}

bool zkl_cfg_matches(const char *pattern, const char *name)
{
    size_t last = strlen(pattern) - 1;
    return pattern[last] == '*' ? strncmp(name, pattern, last) == 0 : strcmp(name, pattern) == 0;
}

void zkl_cfg_refuse_if(struct zkl_cfg_reader *reader, zkl_cfg_condition *is_used,
                       const char *refusal, const char *unused)
{
    ZKL_ASSERT(reader->deferred_count < ZKL_CFG_DEFERRED_MAX);
    reader->deferred[reader->deferred_count++] = (struct zkl_cfg_deferred) {
        *reader->setting, reader->source, false, is_used, refusal, unused
    };
}

void zkl_cfg_differ_if(struct zkl_cfg_reader *reader, zkl_cfg_condition *is_used, const char *note,
                       const char *unused)
{
    zkl_cfg_refuse_if(reader, is_used, note, unused);
    reader->deferred[reader->deferred_count - 1].only_differs = true;
}

const char *zkl_cfg_hint(const char *value)
{
    if (value[0] == '"' || value[0] == '\'') return " (quotes are part of a value)";
    const char *mark = strchr(value, '#');
    if (mark == NULL || mark == value || (mark[-1] != ' ' && mark[-1] != '\t')) return "";
    return " (a comment needs a line of its own)";
}

void zkl_cfg_read_text(struct zkl_cfg_reader *reader, const char *key, const char *value, char *to,
                       size_t size)
{
    if (value[0] == '\0') {
        zkl_cfg_say(reader, ZKL_CFG_ERROR, "%s has no value", key);
    } else if (strlen(value) >= size) {
        zkl_cfg_say(reader, ZKL_CFG_ERROR, "%s is too long: the limit is %zu bytes", key, size - 1);
    } else {
        strcpy(to, value);
    }
}
