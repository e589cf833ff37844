/* See cfg_secrets.h. */
#define _GNU_SOURCE /* strcasestr */

#include "main/config/cfg_secrets.h"

#include <ctype.h>
#include <stdio.h>
#include <string.h>
#include <strings.h>

#include "main/config/cfg_settings.h"

bool zkl_cfg_is_password(const char *name)
{
    const char *store = strstr(name, "Store.password");
    return (store != NULL && strcmp(store, "Store.password") == 0) ||
           strstr(name, "Provider.superDigest") != NULL || strstr(name, ".superPassword") != NULL;
}

bool zkl_cfg_may_be_secret(const char *name)
{
    if (zkl_cfg_matches(ZKL_CFG_PREFIX "*", name)) name += strlen(ZKL_CFG_PREFIX);
    const struct zkl_cfg_key *row = zkl_cfg_find_key(name);
    if (row != NULL && row->not_secret != NULL && zkl_cfg_matches(row->not_secret, name))
        return false;
    if (strcasestr(name, "passwordPath") != NULL) return false;
    return zkl_secret_word_end(name) > 0;
}

/* The size of "-D" and "zookeeper." at the start of the name. */
static size_t prefix_size(const char *name)
{
    size_t size = zkl_cfg_matches("-D*", name) ? strlen("-D") : 0;
    return size + (zkl_cfg_matches(ZKL_CFG_PREFIX "*", name + size) ? strlen(ZKL_CFG_PREFIX) : 0);
}

/* The size of the longest name in the catalogue with which `key` begins, without a final '*'. */
static size_t known_size(const char *key)
{
    size_t longest = 0;
    for (size_t i = 0; i < zkl_cfg_key_count; i++) {
        size_t size = strcspn(zkl_cfg_keys[i].name, "*");
        if (size > longest && strncasecmp(key, zkl_cfg_keys[i].name, size) == 0) longest = size;
    }
    return longest;
}

/* Dotted words; or one word, with digits only at its end. */
static bool has_key_form(const char *name, size_t size)
{
    bool is_dotted = memchr(name, '.', size) != NULL, has_digit = false;
    for (size_t i = 0; i < size; i++) {
        unsigned char byte = (unsigned char)name[i];
        if (!isalnum(byte) && strchr("._-", byte) == NULL) return false;
        if (has_digit && !is_dotted && isalpha(byte)) return false;
        has_digit = i > 0 && isdigit(byte);
    }
    return true;
}

/* Whether text follows a word such as "password" in the place of a value. */
static bool runs_into_value(const char *key, bool has_value)
{
    if (!zkl_cfg_may_be_secret(key)) return false;
    const char *rest = key + zkl_secret_word_end(key);
    if (rest[0] == '\0' || key[zkl_cfg_false_separator_end(key)] == '\0') return false;
    if (!has_value || !has_key_form(rest, strlen(rest))) return true;
    bool is_misspelled_path = strlen(rest) >= 3 && zkl_cfg_is_near_miss(key);
    if (is_misspelled_path || rest[1] == '\0') return false;
    if (rest[0] != '.') return true;
    /* Another program's key may go on with words, but none of ZooKeeper's password keys does. */
    return known_size(key) >= (size_t)(rest - key) ? rest[1 + zkl_cfg_plain_size(rest + 1)] != '\0'
                                                   : strpbrk(rest, "0123456789") != NULL;
}

/* A section header or comment mark of another file format, or a key that runs into a plain value. */
static bool is_syntax_mistake(const char *key)
{
    size_t size = 1, known = known_size(key);
    while (key[0] == '[' && isalpha((unsigned char)key[size])) size++;
    if (key[0] == '[') return strcmp(key + size, "]") == 0;
    if (strcmp(key, ";") == 0 || strcmp(key, "//") == 0) return true;
    return known > 0 && !zkl_cfg_may_be_secret(key) &&
           key[known + zkl_cfg_plain_size(key + known)] == '\0';
}

/* Whether a name after a password could be the rest of it, cut off by a space or a line break. */
static bool may_continue_secret(const struct zkl_cfg_position *position, const char *name,
                                bool has_value)
{
    bool is_dotted = strchr(name, '.') != NULL;
    if (position->is_in_jvm) return !has_value && !is_dotted;
    return !has_value || (!is_dotted && zkl_cfg_suggestion(name) == NULL);
}

static bool is_public_name(const struct zkl_cfg_position *position, const char *name,
                           const char *value)
{
    const char *key = name + prefix_size(name);
    const struct zkl_cfg_key *row = zkl_cfg_find_key(key);
    if (row != NULL && strcmp(row->name, key) == 0) return true;
    /* Base64 ends in '=', which the parser takes for the separator. */
    bool has_value = value[strspn(value, "=")] != '\0' || zkl_cfg_false_separator_end(key) > 0;
    if (runs_into_value(key, has_value)) return false;
    if (has_value && (row != NULL || zkl_cfg_is_near_miss(key))) return true;
    if (position->follows_empty_secret) return false;
    if (is_syntax_mistake(key)) return true;
    if (position->follows_secret && may_continue_secret(position, name, has_value)) return false;
    if (!has_key_form(name, strlen(name))) return false;
    bool is_java_switch = position->is_in_jvm && key == name;
    return has_value || is_java_switch || zkl_cfg_is_near_miss(key);
}

const char *zkl_cfg_shown_name(struct zkl_cfg_position *position, const char *name,
                               const char *value, char shown[ZKL_CFG_SHOWN_NAME_SIZE])
{
    bool is_public = is_public_name(position, name, value);
    bool is_secret = !is_public || zkl_cfg_may_be_secret(name) || zkl_cfg_includes_password(value);
    position->follows_secret = is_secret;
    position->follows_empty_secret = is_public && is_secret && value[0] == '\0';
    if (is_public) return name;
    size_t size = prefix_size(name);
    size += known_size(name + size);
    snprintf(shown, ZKL_CFG_SHOWN_NAME_SIZE, "%.*s" ZKL_CFG_HIDDEN, (int)size, name);
    return shown;
}

const char *zkl_cfg_shown_option(const char *word, char shown[ZKL_CFG_SHOWN_NAME_SIZE])
{
    char name[ZKL_CFG_SHOWN_NAME_SIZE];
    size_t size = strcspn(word, "=");
    snprintf(name, sizeof name, "%.*s", (int)size, word);
    const char *value = word + size + (word[size] == '=');
    struct zkl_cfg_position position = { .is_in_jvm = true };
    if (zkl_cfg_shown_name(&position, name, value, shown) == name) strcpy(shown, name);
    return shown;
}

/* The size of the known key with which `text` begins, if '=' follows it; otherwise 0. */
static size_t assigned_key_size(const char *text)
{
    size_t size = known_size(text);
    if (size > 0) size += strspn(text + size, "0123456789"); /* server.N */
    return text[size] == '=' ? size : 0;
}

void zkl_cfg_explain_hidden(const char *hidden, char reason[ZKL_CFG_REASON_SIZE])
{
    enum { SEARCHED_MAX = 1024 }; /* bytes */
    char keys[256] = "";
    size_t count = 0;
    for (size_t at = 0; at < SEARCHED_MAX && strchr(hidden + at, '=') != NULL;) {
        size_t size = assigned_key_size(hidden + at), used = strlen(keys);
        if (size > 0) {
            snprintf(keys + used, sizeof keys - used, "%s%.*s", count++ > 0 ? ", " : "", (int)size,
                     hidden + at);
        }
        at += size > 0 ? size : 1;
    }
    if (count == 0) {
        strcpy(reason, ZKL_HIDDEN_REASON);
    } else {
        snprintf(reason, ZKL_CFG_REASON_SIZE,
                 ZKL_HIDDEN_REASON ", and the key%s %s: put each setting on a line of its own",
                 count > 1 ? "s" : "", keys);
    }
}
