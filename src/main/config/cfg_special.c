/* Keys of a zoo.cfg that have a small rule of their own. */
#include <string.h>
#include <strings.h>

#include "main/config/cfg_keys.h"
#include "store/snappy.h"

void zkl_cfg_request_size(struct zkl_cfg_reader *reader, const char *key, const char *value)
{
    int64_t size;
    if (!zkl_cfg_read_number(reader, reader->row, value, &size)) return;
    reader->cfg->multi_read_max = (int32_t)size;
    if (size > ZKL_REQUEST_SIZE_LIMIT) {
        size = ZKL_REQUEST_SIZE_LIMIT;
        zkl_cfg_say(reader, ZKL_CFG_NOTE,
                    "%s is lowered to %lld, the maximum: larger requests "
                    "are rejected",
                    key, (long long)size);
    }
    reader->cfg->request_size_max = (int32_t)size;
}

void zkl_cfg_force_sync(struct zkl_cfg_reader *reader, const char *key, const char *value)
{
    if (strcasecmp(value, "no") == 0) {
        zkl_cfg_conclude(reader, ZKL_CFG_IGNORED,
                         "%s=no is ignored: every write is flushed to disk (fsync) before it is "
                         "acknowledged",
                         key);
    }
}

/* Like Apache ZooKeeper, it does not compress with a method that it does not know. */
void zkl_cfg_compression(struct zkl_cfg_reader *reader, const char *key, const char *value)
{
    struct zkl_snappy library;
    bool is_snappy = strcasecmp(value, "snappy") == 0;
    reader->cfg->compression = ZKL_COMPRESSION_NONE;
    if (strcasecmp(value, "gz") == 0) {
        reader->cfg->compression = ZKL_COMPRESSION_GZIP;
    } else if (is_snappy && zkl_snappy_load(&library)) {
        reader->cfg->compression = ZKL_COMPRESSION_SNAPPY;
    } else if (is_snappy) {
        zkl_cfg_conclude(reader, ZKL_CFG_IGNORED,
                         "%s=snappy is ignored, and snapshots are written uncompressed: "
                         "install " ZKL_SNAPPY_LIBRARY " (Debian: libsnappy1v5)",
                         key);
    } else if (value[0] != '\0') {
        zkl_cfg_conclude(reader, ZKL_CFG_IGNORED,
                         "%s is ignored, and snapshots are written uncompressed: the methods "
                         "are gz and snappy, not '%s'",
                         key, value);
    }
}

void zkl_cfg_data_file_mode(struct zkl_cfg_reader *reader, const char *key, const char *value)
{
    const char *digits = value + (value[0] == '0');
    if (strcmp(digits, "600") == 0) {
        reader->cfg->data_file_mode = 0600;
    } else if (strcmp(digits, "640") == 0) {
        reader->cfg->data_file_mode = 0640;
    } else {
        zkl_cfg_say(reader, ZKL_CFG_ERROR,
                    "%s must be 0600 (only the server's user can read the data) or 0640 (its group "
                    "can too), not '%s'%s",
                    key, value, zkl_cfg_hint(value));
    }
}

void zkl_cfg_session_password(struct zkl_cfg_reader *reader, const char *key, const char *value)
{
    reader->cfg->apache_passwords = strcmp(value, "apache") == 0;
    if (!reader->cfg->apache_passwords && strcmp(value, "random") != 0) {
        zkl_cfg_say(reader, ZKL_CFG_ERROR, "%s must be random or apache, not '%s'", key, value);
    }
}

void zkl_cfg_words(struct zkl_cfg_reader *reader, const char *key, const char *value)
{
    if (value[0] == '\0') {
        reader->cfg->commands[0] = '\0'; /* none but srvr */
    } else {
        zkl_cfg_read_text(reader, key, value, reader->cfg->commands, ZKL_ZOO_CFG_LIST_MAX);
    }
}

void zkl_cfg_super_digest(struct zkl_cfg_reader *reader, const char *key, const char *value)
{
    const char *colon = strchr(value, ':');
    if (colon == NULL || colon == value || colon[1] == '\0') {
        zkl_cfg_conclude(reader, ZKL_CFG_IGNORED,
                         "%s is ignored, so there is no superuser: it must be USER:BASE64",
                         key); /* and no word of what it was */
        return;
    }
    zkl_cfg_read_text(reader, key, value, reader->cfg->super_digest,
                      sizeof reader->cfg->super_digest);
}
