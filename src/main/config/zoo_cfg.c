#include "main/config/zoo_cfg.h"

#include <stdlib.h>
#include <string.h>

#include "host/input_file.h"
#include "main/config/cfg_dynamic.h"
#include "main/config/cfg_file.h"
#include "main/config/cfg_settings.h"

/* Parses the default of each key as if it were a line of zoo.cfg. */
static void set_defaults(struct zkl_zoo_cfg *cfg, bool has_file)
{
    const struct zkl_cfg_input input = { .text = NULL };
    struct zkl_cfg_setting setting = { .outcome = ZKL_CFG_APPLIED };
    struct zkl_cfg_reader reader = { .cfg = cfg, .input = &input, .setting = &setting };
    memset(cfg, 0, sizeof *cfg);
    for (size_t i = 0; i < zkl_cfg_key_count; i++) {
        const struct zkl_cfg_key *row = &zkl_cfg_keys[i];
        const char *value = row->has_placeholder ? NULL : row->default_value;
        if (!has_file && row->without_file != NULL) value = row->without_file;
        if (value != NULL) {
            zkl_cfg_read_value(&reader, row, row->name, value);
        } else if (row->placeholder != 0) {
            ZKL_ASSERT(row->kind == ZKL_KEY_INT32);
            memcpy((char *)cfg + row->offset, &row->placeholder, sizeof row->placeholder);
        }
    }
    ZKL_ASSERT(reader.why[0] == '\0'); /* no default got an error or a note */
}

void zkl_zoo_cfg_init(struct zkl_zoo_cfg *cfg)
{
    set_defaults(cfg, true);
}

void zkl_zoo_cfg_init_without_file(struct zkl_zoo_cfg *cfg)
{
    set_defaults(cfg, false);
}

bool zkl_zoo_cfg_has(const struct zkl_zoo_cfg *cfg, const char *key)
{
    const struct zkl_cfg_key *row = zkl_cfg_find_key(key);
    return row != NULL && cfg->has_value[row - zkl_cfg_keys];
}

/* From then on, messages about a line name that file. false: it cannot be read, which was reported. */
static bool read_dynamic(struct zkl_cfg_reader *reader)
{
    const char *name = reader->cfg->dynamic_file;
    char *text;
    size_t size;
    reader->line = 0;
    int status = zkl_cfg_file_read(name, &text, &size);
    if (status != 0) {
        zkl_cfg_say(reader, ZKL_CFG_ERROR, "dynamicConfigFile: cannot read %s: %s", name,
                    zkl_input_file_error(status));
        return false;
    }
    reader->file = name;
    bool is_read = zkl_cfg_read_settings(reader, text, size,
                                         (struct zkl_jvm_properties) { NULL, 0 });
    free(text);
    reader->cfg->list_version = zkl_cfg_name_version(name);
    return is_read;
}

static bool read_files(struct zkl_cfg_reader *reader)
{
    const struct zkl_cfg_input *input = reader->input;
    return zkl_cfg_read_settings(reader, input->text, input->size, input->jvm) &&
           (reader->cfg->dynamic_file[0] == '\0' || read_dynamic(reader));
}

bool zkl_zoo_cfg_read_members(struct zkl_zoo_cfg *cfg, const struct zkl_cfg_input *input)
{
    struct zkl_cfg_reader reader = { .cfg = cfg, .input = input, .only_members = true };
    if (read_files(&reader)) zkl_cfg_assign_groups(&reader);
    return reader.errors == 0;
}

bool zkl_zoo_cfg_read(struct zkl_zoo_cfg *cfg, const struct zkl_cfg_input *input)
{
    struct zkl_cfg_reader reader = { .cfg = cfg, .input = input };
    if (read_files(&reader)) zkl_cfg_check_whole(&reader);
    zkl_cfg_decide_deferred(&reader);
    /* Clients of a read-only server send isro to the others to find one that accepts writes. */
    if (cfg->read_only_mode) strcat(cfg->commands, ",isro");
    return reader.errors == 0;
}

bool zkl_zoo_cfg_accepts_members(struct zkl_slice members)
{
    struct zkl_zoo_cfg *cfg = malloc(sizeof *cfg);
    struct zkl_cfg_input input = { .text = malloc(members.size + 1), .size = members.size };
    struct zkl_cfg_reader reader = { .cfg = cfg, .input = &input, .file = "" };
    bool is_read = cfg != NULL && input.text != NULL;
    if (is_read) {
        zkl_zoo_cfg_init(cfg);
        memcpy(input.text, members.base, members.size);
        is_read = zkl_cfg_read_settings(&reader, input.text, input.size, input.jvm);
    }
    if (is_read) zkl_cfg_check_members(&reader);
    free(input.text);
    free(cfg);
    return is_read && reader.errors == 0;
}
