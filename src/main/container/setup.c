/* See setup.h. */
#define _GNU_SOURCE /* environ */

#include "main/container/setup.h"

#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include "main/container/files.h"
#include "main/container/variables.h"
#include "main/container/volumes.h"

/* In the data directory, when /conf is not writable. */
#define FALLBACK_NAME "zklua-generated.cfg"

static bool is_conf_directory(const char *directory)
{
    char real[PATH_MAX], real_conf[PATH_MAX];
    const char *conf = zkl_variable(environ, "ZOO_CONF_DIR");
    return strcmp(directory, conf) == 0 ||
           (realpath(directory, real) != NULL && realpath(conf, real_conf) != NULL &&
            strcmp(real, real_conf) == 0);
}

static bool is_image_cfg_replaced(void)
{
    char *text = zkl_setup_read_text(ZKL_IMAGE_CFG),
         *copy = zkl_setup_read_text(ZKL_IMAGE_CFG_COPY);
    bool is_same = text != NULL && copy != NULL && strcmp(text, copy) == 0;
    zkl_setup_free_text(text);
    free(copy);
    return !is_same && zkl_setup_exists(ZKL_IMAGE_CFG);
}

static const char *cfg_directory(void)
{
    const char *of_script = zkl_variable(environ, "ZOOCFGDIR");
    return of_script != NULL && strcmp(of_script, "/conf") != 0
               ? of_script
               : zkl_variable(environ, "ZOO_CONF_DIR");
}

static void choose(struct zkl_setup *setup, enum zkl_setup_kind kind, const char *cfg)
{
    setup->kind = kind;
    snprintf(setup->cfg, sizeof setup->cfg, "%s", cfg);
}

void zkl_setup_choose(struct zkl_setup *setup, const char *directory, const char *name)
{
    char usual[sizeof setup->cfg], named[sizeof setup->cfg];
    const char *data = zkl_variable(environ, "ZOO_DATA_DIR");
    bool is_named = name != NULL || directory != NULL;
    if (name == NULL) name = "zoo.cfg";
    snprintf(setup->directory, PATH_MAX, "%s", directory != NULL ? directory : cfg_directory());
    snprintf(usual, sizeof usual, "%s/zoo.cfg", setup->directory);
    if (strchr(name, '/') != NULL) {
        snprintf(named, sizeof named, "%s", name);
    } else {
        snprintf(named, sizeof named, "%s/%s", setup->directory, name);
    }
    if (!is_named && is_image_cfg_replaced()) {
        choose(setup, ZKL_SETUP_REPLACED, ZKL_IMAGE_CFG);
    } else if (zkl_setup_exists(named) || strcmp(named, usual) != 0 ||
               !is_conf_directory(setup->directory)) {
        choose(setup, ZKL_SETUP_EXISTING, named);
    } else if (!is_named && !zkl_variables_are_used(environ) &&
               !zkl_volumes_are_split(data, zkl_variable(environ, "ZOO_DATA_LOG_DIR"))) {
        choose(setup, ZKL_SETUP_BUILT_IN, ZKL_IMAGE_CFG);
    } else {
        if (access(setup->directory, W_OK) != 0)
            snprintf(usual, sizeof usual, "%s/" FALLBACK_NAME, data);
        choose(setup, ZKL_SETUP_GENERATED, usual);
    }
}

void zkl_setup_find_generated(struct zkl_setup *setup)
{
    snprintf(setup->cfg, sizeof setup->cfg, "%s/" FALLBACK_NAME,
             zkl_variable(environ, "ZOO_DATA_DIR"));
    if (access(setup->cfg, F_OK) != 0) choose(setup, ZKL_SETUP_BUILT_IN, ZKL_IMAGE_CFG_COPY);
}
