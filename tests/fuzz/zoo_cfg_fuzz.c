/* The settings of a zoo.cfg: each gets an outcome, and only a refused one counts as an error.
 * The cross-checks are left out, because they resolve the hosts and read the files that it names. */
#define _GNU_SOURCE /* memmem */

#include <stdlib.h>
#include <string.h>

#include "main/config/cfg_settings.h"
#include "uv/common/log.h"

/* Only the code that writes files logs, and the parser never calls it. */
void zkl_log(enum zkl_log_level level, const char *format, ...)
{
    (void)level, (void)format;
    abort();
}

static void count_refused(void *user, const struct zkl_cfg_setting *setting)
{
    if (setting->outcome != ZKL_CFG_REFUSED) return;
    if (setting->why[0] == '\0') abort();
    ++*(int *)user;
}

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size);

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
    static struct zkl_zoo_cfg cfg;
    int refused = 0;
    /* name_rules_fuzz.c covers this key, and keeps its regular expressions small. */
    if (memmem(data, size, "auth_to_local", strlen("auth_to_local")) != NULL) return 0;
    char *text = malloc(size + 1);
    if (text == NULL) return 0;
    memcpy(text, data, size);
    const struct zkl_cfg_input input = { .report = count_refused, .user = &refused };
    struct zkl_cfg_reader reader = { .cfg = &cfg, .input = &input };
    zkl_zoo_cfg_init(&cfg);
    zkl_cfg_read_settings(&reader, text, size, input.jvm);
    if ((refused > 0) != (reader.errors > 0)) abort();
    if (cfg.tick_time_ms < 1 || cfg.outstanding < 1 || cfg.reap_per_minute < 0 ||
        cfg.request_size_max < 1024 || cfg.admin.port > UINT16_MAX || cfg.init_limit < 0) {
        abort();
    }
    free(text);
    return 0;
}
