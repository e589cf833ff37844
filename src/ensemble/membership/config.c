/* Owned member lists. See config.h. */
#include "ensemble/membership/config.h"

#include "base/memory.h"
#include "wire/writer.h"

/* One block: this header, the servers, their host names, the text. */
struct owned {
    struct zkl_config config; /* first */
    size_t size;
    struct zkl_member_address servers[];
};

static struct zkl_config *finish(struct zkl_config *config, int result, int *status)
{
    if (status != NULL) *status = result == ZKL_OK && config == NULL ? ZKL_E_NOMEM : result;
    return config;
}

static void move_text(struct zkl_slice *text, uint8_t **at)
{
    if (text->size > 0) memcpy(*at, text->base, text->size);
    text->base = *at;
    *at += text->size;
}

/* Copies everything but the text, and leaves room for `text_size` bytes of it. */
static struct zkl_config *copy_servers(const struct zkl_allocator *allocator,
                                       const struct zkl_config *config, size_t text_size,
                                       uint8_t **text)
{
    size_t size = sizeof(struct owned) + config->count * sizeof config->servers[0] + text_size;
    for (size_t i = 0; i < config->count; i++) {
        const struct zkl_member_address *server = &config->servers[i];
        size += server->host.size + server->addresses.size;
        for (int kind = 0; kind < ZKL_CLIENT_KINDS; kind++) size += server->clients[kind].host.size;
    }
    struct owned *owned = zkl_allocate(allocator, size);
    if (owned == NULL) return NULL;
    *text = (uint8_t *)(owned->servers + config->count);
    for (size_t i = 0; i < config->count; i++) {
        struct zkl_member_address *server = &owned->servers[i];
        *server = config->servers[i];
        move_text(&server->host, text);
        for (int kind = 0; kind < ZKL_CLIENT_KINDS; kind++)
            move_text(&server->clients[kind].host, text);
        move_text(&server->addresses, text);
    }
    owned->size = size;
    owned->config = *config;
    owned->config.servers = owned->servers;
    owned->config.text = (struct zkl_slice) { *text, text_size };
    return &owned->config;
}

struct zkl_config *zkl_config_copy(const struct zkl_allocator *allocator,
                                   const struct zkl_config *config)
{
    uint8_t *text;
    struct zkl_config *copy = copy_servers(allocator, config, config->text.size, &text);
    if (copy != NULL && config->text.size > 0) memcpy(text, config->text.base, config->text.size);
    return copy;
}

/* The size of the text with the longest version. */
static size_t measure(const struct zkl_config *config)
{
    struct zkl_writer writer = { NULL, 0, 0 };
    zkl_config_write(&writer, config->servers, config->count, -1);
    return writer.size;
}

struct zkl_config *zkl_config_with_version(const struct zkl_allocator *allocator,
                                           const struct zkl_config *config, int64_t version)
{
    struct zkl_writer writer = { NULL, measure(config), 0 };
    struct zkl_config *copy = copy_servers(allocator, config, writer.capacity, &writer.base);
    if (copy == NULL) return NULL;
    zkl_config_write(&writer, config->servers, config->count, version);
    ZKL_ASSERT(zkl_writer_fits(&writer));
    copy->text.size = writer.size;
    copy->version = version;
    return copy;
}

struct zkl_config *zkl_config_create(const struct zkl_allocator *allocator,
                                     const struct zkl_member_address *servers, size_t count,
                                     int64_t version, int *status)
{
    struct zkl_config_view view;
    if (count > ZKL_MEMBERS_MAX) return finish(NULL, ZKL_E_LIMIT, status);
    for (size_t i = 0; i < count; i++) view.servers[i] = servers[i];
    int result = zkl_config_assemble(&view, count, version);
    if (result == ZKL_OK && measure(&view.config) > ZKL_LIST_SIZE_MAX) result = ZKL_E_LIMIT;
    if (result != ZKL_OK) return finish(NULL, result, status);
    return finish(zkl_config_with_version(allocator, &view.config, version), ZKL_OK, status);
}

struct zkl_config *zkl_config_parse(const struct zkl_allocator *allocator, struct zkl_slice text,
                                    int *status)
{
    struct zkl_config_view view;
    int result = zkl_config_read(text, &view);
    return finish(result == ZKL_OK ? zkl_config_copy(allocator, &view.config) : NULL, result,
                  status);
}

void zkl_config_free(const struct zkl_allocator *allocator, struct zkl_config *config)
{
    if (config != NULL) zkl_release(allocator, config, ((struct owned *)config)->size);
}
