/* Parses the value of a setting according to the kind of its key. */
#include <stdio.h>
#include <string.h>
#include <strings.h>

#include "host/invisible.h"
#include "host/path_spelling.h"
#include "main/config/cfg_redact.h"
#include "main/config/cfg_settings.h"

_Static_assert(ZKL_SPELLING_PATH_SIZE == ZKL_ZOO_CFG_PATH_MAX, "a path is replaced in its field");

/* Handles an empty value as the flags of the key say. false: it is parsed like any other. */
static bool read_empty(struct zkl_cfg_reader *reader, const struct zkl_cfg_key *key,
                       const char *name)
{
    bool is_text = key->kind == ZKL_KEY_TEXT || key->kind == ZKL_KEY_PATH;
    if (key->flags & EMPTY_IS_LOOPBACK) {
        strcpy((char *)reader->cfg + key->offset, "127.0.0.1");
        zkl_cfg_say(reader, ZKL_CFG_NOTE,
                    "%s has no value, which means 127.0.0.1, as in Apache ZooKeeper", name);
    } else if (key->flags & EMPTY_IS_ROOT) {
        zkl_cfg_say(reader, ZKL_CFG_ERROR,
                    "%s has no value: name a directory. Apache ZooKeeper then uses /version-2; to "
                    "keep those files, write %s=/",
                    name, name);
    } else if (is_text ? !(key->flags & EMPTY_REFUSED) : (key->flags & EMPTY_IGNORED) != 0) {
        zkl_cfg_conclude(reader, ZKL_CFG_IGNORED, "%s is ignored: it has no value", name);
    } else {
        return false;
    }
    return true;
}

static void choose_spelling(struct zkl_cfg_reader *reader, const char *name, char *path)
{
    char message[ZKL_SPELLING_MESSAGE_SIZE];
    if (reader->source != ZKL_CFG_FROM_FILE) return;
    switch (zkl_path_spelling_choose(reader->original, name, NULL, path, message)) {
    case ZKL_SPELLING_KEPT: break;
    case ZKL_SPELLING_DIFFERS: zkl_cfg_conclude(reader, ZKL_CFG_DIFFERS, "%s", message); break;
    case ZKL_SPELLING_CHANGED: zkl_cfg_say(reader, ZKL_CFG_NOTE, "%s", message); break;
    case ZKL_SPELLING_REFUSED: zkl_cfg_say(reader, ZKL_CFG_ERROR, "%s", message); break;
    }
}

bool zkl_cfg_reads_file(const struct zkl_cfg_key *key)
{
    static const char *const ends[] = { ".location", "File", ".config", ".conf" };
    size_t size = strlen(key->name);
    for (size_t i = 0; key->kind == ZKL_KEY_PATH && i < sizeof ends / sizeof ends[0]; i++) {
        size_t end = strlen(ends[i]);
        if (size > end && strcmp(key->name + size - end, ends[i]) == 0) return true;
    }
    return false;
}

/* A missing file is an error only where it is used, and that error quotes its name. So the part that
 * may be a password is replaced here; the result names no file either. */
static void hide_missing_file(struct zkl_cfg_reader *reader, const char *name, char *path)
{
    size_t size = zkl_file_name_plain_size(path);
    if (path[size] == '\0') return;
    snprintf(path + size, ZKL_ZOO_CFG_PATH_MAX - size, ZKL_CFG_HIDDEN);
    reader->value = NULL;
    zkl_cfg_say(reader, ZKL_CFG_NOTE, "%s=%s names no existing file (%s)", name, path,
                reader->why_hidden);
}

/* Both servers take such a text literally, which is rarely what was meant. */
static void note_literal(struct zkl_cfg_reader *reader, const struct zkl_cfg_key *key,
                         const char *name, const char *value)
{
    bool is_text = key->kind == ZKL_KEY_TEXT || key->kind == ZKL_KEY_PATH ||
                   key->special == zkl_cfg_words;
    bool is_secret = reader->setting->value == NULL;
    char found[ZKL_INVISIBLE_SIZE];
    if (is_text && zkl_invisible_find(zkl_text(value), "", found))
        zkl_cfg_say(reader, ZKL_CFG_NOTE, "the value of %s %s", name, found);
    if (!is_text || is_secret || zkl_cfg_hint(value)[0] == '\0') return;
    zkl_cfg_say(reader, ZKL_CFG_NOTE, "%s=%s is taken literally, as in Apache ZooKeeper%s", name,
                value, zkl_cfg_hint(value));
}

void zkl_cfg_read_value(struct zkl_cfg_reader *reader, const struct zkl_cfg_key *key,
                        const char *name, const char *value)
{
    char *field = (char *)reader->cfg + key->offset;
    int64_t number;
    reader->row = key;
    if (value[0] == '\0' && read_empty(reader, key, name)) return;
    note_literal(reader, key, name, value);
    switch (key->kind) {
    case ZKL_KEY_INT32:
        if (zkl_cfg_read_number(reader, key, value, &number)) {
            *(int32_t *)(void *)field = (int32_t)number;
        }
        break;
    case ZKL_KEY_INT64:
        if (zkl_cfg_read_number(reader, key, value, &number)) {
            *(int64_t *)(void *)field = number;
        }
        break;
    case ZKL_KEY_BOOL:
        zkl_cfg_read_bool(reader, key, value, (bool *)field);
        break;
    case ZKL_KEY_YES:
        *(bool *)field = strcmp(value, "yes") == 0;
        if (!*(bool *)field && strcasecmp(value, "no") != 0 && strcasecmp(value, "false") != 0) {
            zkl_cfg_conclude(reader, ZKL_CFG_IGNORED,
                             "%s=%s has no effect: only %s=yes turns it on", name, value, name);
        }
        break;
    case ZKL_KEY_TEXT:
        zkl_cfg_read_text(reader, name, value, field, ZKL_ZOO_CFG_LIST_MAX);
        break;
    case ZKL_KEY_PATH:
        zkl_cfg_read_text(reader, name, value, field, ZKL_ZOO_CFG_PATH_MAX);
        if (key->flags & APACHE_PATH) choose_spelling(reader, name, field);
        if (zkl_cfg_reads_file(key)) hide_missing_file(reader, name, field);
        break;
    case ZKL_KEY_SPECIAL:
        key->special(reader, name, value);
        break;
    case ZKL_KEY_SILENT:
        zkl_cfg_record(reader, ZKL_CFG_IGNORED, "it concerns only the Java implementation");
        break;
    case ZKL_KEY_NOTE:
        zkl_cfg_conclude(reader, ZKL_CFG_IGNORED, "%s is ignored: %s", name, key->text);
        break;
    }
}
