/* The catalogue of the keys of a zoo.cfg: a row in cfg_keys.c has all the rules for reading one key.
 * cfg_differences.c lists the values that have another effect than in Apache ZooKeeper.
 * Syntaxes and flags have no ZKL_ prefix, which keeps the rows short. */
#ifndef ZKLUA_MAIN_CONFIG_CFG_KEYS_H
#define ZKLUA_MAIN_CONFIG_CFG_KEYS_H

#include "main/config/cfg_reader.h"

enum zkl_cfg_kind {
    ZKL_KEY_INT32,   /* low..high into an int32_t */
    ZKL_KEY_INT64,   /* low..high into an int64_t */
    ZKL_KEY_BOOL,    /* true or false */
    ZKL_KEY_YES,     /* skipACL: yes or not */
    ZKL_KEY_TEXT,    /* into a char[ZKL_ZOO_CFG_LIST_MAX] */
    ZKL_KEY_PATH,    /* into a char[ZKL_ZOO_CFG_PATH_MAX] */
    ZKL_KEY_SPECIAL, /* read by a function of its own */
    ZKL_KEY_SILENT,  /* ignored: no client could notice it */
    ZKL_KEY_NOTE,    /* ignored with a note */
};

/* How Apache ZooKeeper parses a number or a boolean. */
enum zkl_cfg_syntax {
    STRICT, /* a decimal number in the range, or true or false; anything else is refused */

    DECIMAL,            /* Integer.parseInt; anything else is refused */
    DECIMAL_OR_DEFAULT, /* Long.parseLong, with its exception caught */
    DECODED_INT,        /* Integer.getInteger */
    DECODED_LONG,       /* Long.getLong */

    LENIENT,        /* Boolean.parseBoolean */
    GUARDED,        /* the same, but false allows more: refused unless the value plainly says so */
    LOWERCASE_TRUE, /* only "true" is true */
    LOWERCASE_FALSE /* only "false" is false */
};

enum zkl_cfg_flag {
    /* The source. Without one of these, Apache ZooKeeper reads the property zookeeper.KEY. */
    FILE_ONLY = 1 << 0,       /* it reads zoo.cfg, and no property */
    BARE_PROPERTY = 1 << 1,   /* it reads a property without the prefix, and so never zoo.cfg */
    PREFIX_OPTIONAL = 1 << 2, /* it reads the property with or without the prefix */
    /* In zoo.cfg, zookeeper.KEY does nothing in Apache. zklua applies it, except for these keys,
     * which grant access or change how stored data is read or written. */
    RISKY = 1 << 3,

    /* Without this key, the server would use other data or another quorum, remove data, or admit
     * other clients than intended, so a typing error in it is fatal. Not for a key that tunes, or
     * whose default is the safe value. */
    PROTECTIVE = 1 << 4,
    TYPO_FATAL_AT_DEFAULT = 1 << 5, /* even if the misspelled setting has the default value */

    /* A template leaves a key empty when it has no value for it. Without one of these, an empty
     * text or path is ignored, and any other empty value is parsed. */
    EMPTY_IS_LOOPBACK = 1 << 6,
    EMPTY_IS_ROOT = 1 << 7, /* to Apache ZooKeeper, so zklua refuses it */
    EMPTY_REFUSED = 1 << 8,
    EMPTY_IGNORED = 1 << 9,

    FORGIVING = 1 << 10,     /* an invalid value is ignored with a note */
    FORGIVING_OFF = 1 << 11, /* the same, if the value is empty or plainly means false */

    HTTP_PORT = 1 << 12,   /* Apache checks the port only if it starts that HTTP server */
    APACHE_PATH = 1 << 13, /* Apache reads this path from zoo.cfg too: see host/path_spelling.h */
};

/* Values of `below` that are not a replacement. */
#define AS_WRITTEN INT64_MIN
#define USE_DEFAULT (INT64_MIN + 1)

struct zkl_cfg_key {
    const char *name;          /* ending in '*': every name with that prefix */
    const char *default_value; /* as in zoo.cfg, and parsed in the same way; NULL: none */
    const char *without_file;  /* the default of a server without a zoo.cfg, if that differs */
    enum zkl_cfg_kind kind;
    enum zkl_cfg_syntax syntax;
    unsigned flags; /* of enum zkl_cfg_flag */
    /* While the key is not set, its field holds `placeholder`, and the code that uses the field
     * applies the default. A placeholder other than 0 needs ZKL_KEY_INT32. */
    bool has_placeholder;
    int32_t placeholder;
    size_t offset; /* in struct zkl_zoo_cfg */
    int64_t low, high;
    int64_t below;    /* replaces a number below `low`, unless the syntax is STRICT */
    const char *text; /* ZKL_KEY_NOTE: why */
    zkl_cfg_key_fn *special;
    /* A similar key of another program that shares a file or JVM flags: not a typing error. */
    const char *foreign;
    /* A pattern for those names of this row that suggest a secret, but hold something else: a
     * method, or the size of a token bucket. */
    const char *not_secret;
};

extern const struct zkl_cfg_key zkl_cfg_keys[];
extern const size_t zkl_cfg_key_count;

/* The first row that matches; NULL: the key is unknown. */
const struct zkl_cfg_key *zkl_cfg_find_key(const char *name);

/* cfg_values.c: parses and stores the value, as the row says. */
void zkl_cfg_read_value(struct zkl_cfg_reader *reader, const struct zkl_cfg_key *key,
                        const char *name, const char *value);

/* cfg_numbers.c: parses a number as Apache ZooKeeper does, and reports nothing. */
bool zkl_cfg_parse_number(enum zkl_cfg_syntax syntax, const char *text, int64_t *number);

/* cfg_numbers.c, cfg_booleans.c. Each reports a bad value. false: there is nothing to store. *yes
 * starts as the default. */
bool zkl_cfg_read_number(struct zkl_cfg_reader *reader, const struct zkl_cfg_key *row,
                         const char *value, int64_t *number);
bool zkl_cfg_read_bool(struct zkl_cfg_reader *reader, const struct zkl_cfg_key *row,
                       const char *value, bool *yes);

#endif
