/* The text of a zoo.cfg, split into its member list and the rest, for a rewrite. */
#ifndef ZKLUA_MAIN_CONFIG_STATIC_FILE_H
#define ZKLUA_MAIN_CONFIG_STATIC_FILE_H

#include "base/buffer.h"
#include "uv/clients/client_binding.h"

struct zkl_static_file {
    struct zkl_slice text;
    bool is_dynamic; /* it has dynamicConfigFile */
    int64_t version; /* of that file's name, or else of the key `version` */
};

/* Reads the other fields from file->text. false: out of memory. */
bool zkl_static_file_scan(struct zkl_static_file *file);

/* Appends its server, group and weight entries. false: out of memory. */
bool zkl_static_file_members(const struct zkl_static_file *file, struct zkl_buffer *members);

struct zkl_static_change {
    const char *dynamic_file;
    const struct zkl_client_binding
        *binding;       /* NULL: the client ports and addresses stay as they are */
    bool has_one_voter; /* which must not start as a standalone server */
};
/* Appends the text with dynamicConfigFile in place of the member list. Comments and other settings
 * stay byte for byte. 0; -ENOMEM; -EINVAL: there is no list, or the path is not UTF-8. */
int zkl_static_file_rewrite(const struct zkl_static_file *file,
                            const struct zkl_static_change *change, struct zkl_buffer *result);

#endif
