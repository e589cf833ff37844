/* Those keys of a zoo.cfg that are about an ensemble and its members. */
#include <string.h>
#include <strings.h>

#include "main/config/cfg_reader.h"
#include "wire/codec.h"

void zkl_cfg_peer_type(struct zkl_cfg_reader *reader, const char *key, const char *value)
{
    if (strcasecmp(value, "participant") != 0 && strcasecmp(value, "observer") != 0) {
        zkl_cfg_say(reader, ZKL_CFG_ERROR, "%s must be participant or observer, not '%s'", key, value);
    } else {
        strcpy(reader->cfg->peer_type, value);
    }
}

void zkl_cfg_election(struct zkl_cfg_reader *reader, const char *key, const char *value)
{
    int64_t algorithm;
    if (!zkl_cfg_whole(value, &algorithm) || algorithm != 3) {
        zkl_cfg_say(reader, ZKL_CFG_ERROR,
                    "%s: only leader election algorithm 3 is supported, "
                    "not '%s'",
                    key, value);
    }
}

void zkl_cfg_list_version(struct zkl_cfg_reader *reader, const char *key, const char *value)
{
    uint64_t version;
    if (zkl_parse_hex(zkl_text(value + (value[0] == '+')), &version) && version <= INT64_MAX) {
        reader->cfg->list_version = (int64_t)version;
        return;
    }
    zkl_cfg_say(reader, ZKL_CFG_ERROR,
                "%s must be the hexadecimal version of a member list, as `zklua config` prints it, "
                "not '%s'",
                key, value);
}

void zkl_cfg_server(struct zkl_cfg_reader *reader, const char *key, const char *value)
{
    struct zkl_zoo_cfg *cfg = reader->cfg;
    struct zkl_server_line server = { .line = reader->line };
    if (!zkl_cfg_whole(key + strlen("server."), &server.id)) {
        zkl_cfg_say(reader, ZKL_CFG_ERROR, "invalid key %s: expected server.NUMBER", key);
        return;
    }
    if (server.id < 0 || server.id > ZKL_SERVER_ID_MAX) {
        zkl_cfg_say(reader, ZKL_CFG_ERROR, "%s: the server id must be from 0 to %lld", key,
                    (long long)ZKL_SERVER_ID_MAX);
        return;
    }
    if (cfg->server_count == ZKL_MEMBERS_MAX) {
        zkl_cfg_say(reader, ZKL_CFG_ERROR, "%s: an ensemble has at most %d members", key,
                    ZKL_MEMBERS_MAX);
        return;
    }
    for (size_t i = 0; i < cfg->server_count; i++) {
        if (cfg->servers[i].id != server.id) continue;
        zkl_cfg_say(reader, ZKL_CFG_ERROR,
                    "%s is already defined on line %d: each member needs "
                    "a unique id",
                    key, cfg->servers[i].line);
        return;
    }
    const char *wrong = zkl_server_line_read(value, &server);
    if (wrong != NULL) {
        zkl_cfg_say(reader, ZKL_CFG_ERROR, "%s=%s %s", key, value, wrong);
        server.host[0] = '\0';
    }
    cfg->servers[cfg->server_count++] = server;
}

/* Whether both listen at one place. */
static bool share_a_port(const struct zkl_server_line *a, const struct zkl_server_line *b)
{
    return a->host[0] != '\0' && strcmp(a->host, b->host) == 0
           && (a->quorum_port == b->quorum_port || a->quorum_port == b->election_port
               || a->election_port == b->quorum_port || a->election_port == b->election_port);
}

/* Who has locked the front door may believe in the others. */
static bool guards_clients(const struct zkl_zoo_cfg *cfg)
{
    return cfg->users_file[0] != '\0' || cfg->logins.schemes[0] != '\0' ||
           zkl_cfg_has_client_tls(cfg);
}

void zkl_cfg_check_members(struct zkl_cfg_reader *reader)
{
    const struct zkl_zoo_cfg *cfg = reader->cfg;
    size_t voters = 0;
    for (size_t i = 0; i < cfg->server_count; i++) {
        const struct zkl_server_line *server = &cfg->servers[i];
        if (!server->observer) voters++;
        for (size_t j = 0; j < i; j++) {
            if (!share_a_port(server, &cfg->servers[j])) continue;
            reader->line = server->line;
            zkl_cfg_say(reader, ZKL_CFG_NOTE,
                        "server.%lld uses the same host and port as server.%lld on line %d: only "
                        "one of them can run",
                        (long long)server->id, (long long)cfg->servers[j].id, cfg->servers[j].line);
        }
    }
    reader->line = 0;
    if (zkl_zoo_cfg_is_member(cfg) && !cfg->quorum_tls.is_on && !cfg->quorum_sasl.server_requires &&
        guards_clients(cfg)) {
        zkl_cfg_say(reader, ZKL_CFG_NOTE,
                    "authentication and TLS protect only the client port: any host that can "
                    "reach the quorum and election ports of the server.N entries can read and "
                    "change all data. Restrict those ports to the members, or set sslQuorum=true");
    }
    if (voters > 0) return;
    zkl_cfg_say(reader, ZKL_CFG_ERROR,
                "all members are observers: at least one must be a "
                "participant");
}
