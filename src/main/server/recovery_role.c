/* See recovery_role.h. */
#include "main/server/recovery_role.h"

#include <stdio.h>
#include <stdlib.h>

#include "ensemble/membership/config.h"
#include "host/input_file.h"
#include "main/config/cfg_file.h"
#include "main/config/membership.h"
#include "main/machine.h"
#include "store/lists.h"

static enum zkl_store_role role_in(const struct zkl_config *list, int64_t id)
{
    struct zkl_ids own, others;
    zkl_ids_clear(&own);
    zkl_ids_clear(&others);
    for (size_t i = 0; i < list->count; i++) {
        zkl_ids_add(list->servers[i].id == id ? &own : &others, list->servers[i].id);
    }
    if (zkl_config_is_quorum(list, &own)) return ZKL_ROLE_SOLE_VOTER;
    return zkl_config_is_quorum(list, &others) ? ZKL_ROLE_MEMBER : ZKL_ROLE_NEEDED_VOTER;
}

/* The role in the stored list `text` if that is newer than the configured one, or else `role`. */
static enum zkl_store_role role_if_newer(const struct zkl_zoo_cfg *cfg, struct zkl_slice text,
                                         enum zkl_store_role role)
{
    struct zkl_config_view view;
    bool is_newer = zkl_config_version(text) > cfg->list_version &&
                    zkl_config_read(text, &view) == ZKL_OK;
    return is_newer ? role_in(&view.config, cfg->own_id) : role;
}

static enum zkl_store_role apply_stored_lists(const struct zkl_zoo_cfg *cfg,
                                              enum zkl_store_role role)
{
    const struct zkl_store_options options = {
        .allocator = zkl_machine_allocator,
        .files = &zkl_posix_files,
        .data_directory = cfg->data_directory,
    };
    struct zkl_buffer record;
    struct zkl_slice committed, proposed;
    zkl_buffer_init(&record, &options.allocator);
    bool is_known = zkl_store_peek_lists(&options, &record) == 0;
    if (is_known) {
        zkl_member_lists_split((struct zkl_slice) { record.base, zkl_buffer_size(&record) },
                               &committed, &proposed);
        role = role_if_newer(cfg, committed, role);
        is_known = role_if_newer(cfg, proposed, role) == role;
    }
    zkl_buffer_free(&record);
    return is_known ? role : ZKL_ROLE_UNKNOWN;
}

enum zkl_store_role zkl_recovery_role(const struct zkl_zoo_cfg *cfg)
{
    if (!zkl_zoo_cfg_is_member(cfg)) return ZKL_ROLE_STANDALONE;
    struct zkl_config_view view;
    size_t count = zkl_membership_options(cfg, view.servers).member_count;
    if (zkl_config_assemble(&view, count, 0) != ZKL_OK) return ZKL_ROLE_UNKNOWN;
    enum zkl_store_role role = role_in(&view.config, cfg->own_id);
    return cfg->reconfig_enabled ? apply_stored_lists(cfg, role) : role;
}

static void discard_message(void *user, enum zkl_cfg_level level, int line, const char *text)
{
    (void)user;
    (void)level;
    (void)line;
    (void)text;
}

/* false: the member list or myid is invalid. */
static bool read_membership(struct zkl_zoo_cfg *cfg, const struct zkl_cfg_input *input,
                            const char *data_directory)
{
    zkl_zoo_cfg_init(cfg);
    if (!zkl_zoo_cfg_read_members(cfg, input)) {
        return cfg->server_count == 0 && cfg->dynamic_file[0] == '\0'; /* there is no list */
    }
    if (!zkl_zoo_cfg_is_member(cfg)) return true;
    snprintf(cfg->data_directory, sizeof cfg->data_directory, "%s", data_directory);
    cfg->own_id = -1;
    zkl_membership_find(cfg, discard_message, NULL); /* errors in the client ports do not matter */
    return cfg->own_id >= 0;
}

enum zkl_store_role zkl_recovery_role_read(const char *cfg_name, const char *data_directory)
{
    struct zkl_cfg_input input = { .text = NULL };
    struct zkl_zoo_cfg *cfg = malloc(sizeof *cfg);
    bool is_read = cfg != NULL && zkl_cfg_file_read(cfg_name, &input.text, &input.size) == 0 &&
                   read_membership(cfg, &input, data_directory);
    enum zkl_store_role role = is_read ? zkl_recovery_role(cfg) : ZKL_ROLE_UNKNOWN;
    zkl_input_file_free(input.text, input.size);
    free(cfg);
    return role;
}
