/* See plan_jvm.h. */
#define _DEFAULT_SOURCE /* explicit_bzero */

#include "main/server/plan_jvm.h"

#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "main/config/jvm/hidden_values.h"
#include "main/config/membership.h"
#include "main/server/errors.h"
#include "main/server/plan_cfg.h"
#include "main/server/start_check.h"

/* An agent may be what exports the metrics. The other options only tune Java. */
static void note_agents(const struct zkl_jvm_flags *flags)
{
    for (size_t i = 0; i < flags->option_count; i++) {
        const struct zkl_jvm_option *option = &flags->options[i];
        if (strstr(option->name, "agent") == NULL) continue;
        zkl_complain("note: %s: %s is ignored: there is no JVM; for Prometheus metrics, set "
                     "metricsProvider.className",
                     option->origin, option->name);
    }
}

int zkl_plan_with_flags(struct zkl_plan *plan, const char *cfg_name,
                        const struct zkl_jvm_flags *flags,
                        const struct zkl_installation *installation)
{
    note_agents(flags);
    int status = zkl_server_plan_jvm(plan, cfg_name, zkl_jvm_flags_properties(flags));
    return status == ZKL_EXIT_OK ? zkl_start_check(plan, flags, installation) : status;
}

static void discard_message(void *user, enum zkl_cfg_level level, int line, const char *text)
{
    (void)user;
    (void)level;
    (void)line;
    (void)text;
}

int zkl_plan_locate(struct zkl_plan *plan, const char *cfg_name, const struct zkl_jvm_flags *flags)
{
    struct zkl_zoo_cfg *cfg = &plan->cfg;
    struct zkl_cfg_input input = { .jvm = zkl_jvm_flags_properties(flags) };
    input.text = zkl_cfg_load(cfg_name, &input.size);
    if (input.text == NULL) return ZKL_EXIT_USAGE;
    zkl_zoo_cfg_init(cfg);
    bool good = zkl_zoo_cfg_read(cfg, &input);
    explicit_bzero(input.text, input.size); /* passwords */
    free(input.text);
    if (zkl_zoo_cfg_is_member(cfg)) good = zkl_membership_find(cfg, discard_message, NULL) && good;
    bool is_plain = cfg->client_port >= 0;
    if (!good && (cfg->data_directory[0] == '\0' || (!is_plain && cfg->tls.port < 0))) {
        int status = zkl_server_plan_jvm(plan, cfg_name, input.jvm); /* prints the errors */
        if (cfg->data_directory[0] == '\0') return status;
    }
    const char *host = is_plain ? cfg->client_address : cfg->tls.address;
    int port = is_plain ? cfg->client_port : cfg->tls.port;
    bool needs_brackets = strchr(host, ':') != NULL && host[0] != '[';
    snprintf(plan->addresses, sizeof plan->addresses, needs_brackets ? "%s[%s]:%d" : "%s%s:%d",
             is_plain ? "" : "tls:", host, port);
    plan->listen[0] = plan->addresses;
    plan->listen_count = port >= 0 ? 1 : 0;
    plan->tls = zkl_cfg_tls_options(cfg);
    return ZKL_EXIT_OK;
}

/* The options of `zklua server` itself begin with two dashes. */
bool zkl_names_zoo_cfg(int argc, char **argv)
{
    if (argc < 2 || argv[argc - 1][0] == '-' || argv[argc - 1][0] == '\0') return false;
    const char *first = argv[1];
    return argc == 2 || first[0] == '@' || strncmp(first, "--add-", 6) == 0 ||
           (first[0] == '-' && strspn(first + 1, "DX") > 0) || strcmp(first, "-server") == 0 ||
           strncmp(first, "-javaagent:", 11) == 0 || strncmp(first, "-verbose", 8) == 0;
}

int zkl_plan_from_arguments(struct zkl_plan *plan, int argc, char **argv)
{
    struct zkl_jvm_flags flags = { .count = 0 };
    bool good = true;
    for (int i = 1; good && i < argc - 1; i++) {
        good = zkl_jvm_flags_add_word(&flags, argv[i], "the command line");
        zkl_jvm_hide_argument(argv[i]);
    }
    good = good && zkl_jvm_resolve_hidden(&flags, argv[argc - 1]);
    int status = good ? zkl_plan_with_flags(plan, argv[argc - 1], &flags, NULL)
                      : zkl_misused("%s", flags.error);
    zkl_jvm_flags_free(&flags);
    return status;
}
