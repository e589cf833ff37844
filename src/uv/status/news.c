/* What the core has to tell, as lines of the log. */
#define _POSIX_C_SOURCE 200809L /* what uv.h needs */

#include <stdio.h>

#include "uv/common/log.h"
#include "uv/disk/durable.h"
#include "uv/host.h"

enum { PEER_TEXT_MAX = 64 };

/* false: it has none. */
static bool address_text(const struct zkl_peer *peer, char text[PEER_TEXT_MAX])
{
    char address[46];
    if (peer->address_size == 0) return false;
    bool is_v4 = peer->address_size == 4;
    uv_inet_ntop(is_v4 ? AF_INET : AF_INET6, peer->address, address, sizeof address);
    snprintf(text, PEER_TEXT_MAX, is_v4 ? "%s:%u" : "[%s]:%u", address, peer->port);
    return true;
}

/* Who has no address is at a Unix socket, or in an ensemble at another member: that which has made the
 * session, by its first byte, where it is new. */
static void peer_text(const struct zkl_host *host, const struct zkl_server_event *event,
                      char text[PEER_TEXT_MAX])
{
    if (address_text(&event->peer, text)) return;
    if (host->member == NULL) {
        snprintf(text, PEER_TEXT_MAX, "a local process");
    } else if (event->kind == ZKL_NEWS_SESSION_NEW && (uint64_t)event->session_id >> 56 != 0) {
        snprintf(text, PEER_TEXT_MAX, "a client of server %d", (int)((uint64_t)event->session_id >> 56));
    } else {
        snprintf(text, PEER_TEXT_MAX, "a client of another server");
    }
}

static void tell(const struct zkl_host *host, const struct zkl_server_event *event)
{
    char peer[PEER_TEXT_MAX];
    peer_text(host, event, peer);
    unsigned long long session = (unsigned long long)event->session_id;
    long long number = (long long)event->number;
    const char *detail = event->detail != NULL ? event->detail : "";
    const char *colon = event->detail != NULL ? ": " : "";
    switch (event->kind) {
    case ZKL_NEWS_NONE: break;
    case ZKL_NEWS_SESSION_NEW:
        zkl_log(ZKL_LOG_CHATTER, "session 0x%llx opened by %s, timeout %lld ms", session, peer,
                number);
        break;
    case ZKL_NEWS_SESSION_MOVED:
        zkl_log(ZKL_LOG_CHATTER, "session 0x%llx reconnected from %s", session, peer);
        break;
    case ZKL_NEWS_SESSION_CLOSED:
        zkl_log(ZKL_LOG_CHATTER, "session 0x%llx closed", session);
        break;
    case ZKL_NEWS_SESSION_EXPIRED:
        zkl_log(ZKL_LOG_CHATTER, "session 0x%llx expired", session);
        break;
    case ZKL_NEWS_SESSION_REFUSED:
        zkl_log(ZKL_LOG_CHATTER,
                "%s cannot resume session 0x%llx: the session has ended or the "
                "password is wrong%s%s",
                peer, session, colon, detail);
        break;
    case ZKL_NEWS_AHEAD:
        zkl_log(ZKL_LOG_WARNING,
                "rejected %s: the client has seen zxid 0x%llx, which is newer than this server's "
                "data; check whether the server was started from an old copy",
                peer, (unsigned long long)event->number);
        break;
    case ZKL_NEWS_CONNECTION_LIMIT:
        zkl_log(ZKL_LOG_CHATTER, "rejected %s: %s", peer, detail);
        break;
    case ZKL_NEWS_PROTOCOL:
        zkl_log(ZKL_LOG_CHATTER, "disconnected %s: %s", peer, detail);
        break;
    case ZKL_NEWS_SLOW:
        zkl_log(ZKL_LOG_CHATTER,
                "disconnected %s: the client does not read its replies (%lld "
                "bytes pending)",
                peer, number);
        break;
    case ZKL_NEWS_NOMEM:
        zkl_log(ZKL_LOG_CHATTER, "disconnected %s: %s", peer, detail);
        break;
    case ZKL_NEWS_LEASE:
        zkl_log(ZKL_LOG_CHATTER,
                "disconnected %s before session 0x%llx (timeout %lld ms) can expire: %s", peer,
                session, number, detail);
        break;
    case ZKL_NEWS_STALL:
        zkl_log(ZKL_LOG_WARNING,
                "this server was paused for %lld ms; session timeouts were extended by that time",
                number);
        break;
    case ZKL_NEWS_FULL:
        zkl_log(ZKL_LOG_WARNING,
                "%s have used up their share of memoryLimitInMb=%lld: requests that add more fail "
                "with QUOTAEXCEEDED; nodes, watches and sessions count together, so reduce any of "
                "them or raise the limit",
                detail, number / (1024 * 1024));
        break;
    case ZKL_NEWS_DELAYED:
        zkl_log(ZKL_LOG_WARNING,
                "%s have used up their share of memoryLimitInMb=%lld: clients are slowed down; if "
                "this repeats, raise the limit",
                detail, number / (1024 * 1024));
        break;
    case ZKL_NEWS_LATE:
        zkl_log(ZKL_LOG_WARNING,
                "slow request: %s took %lld ms for session 0x%llx; at most one is logged per "
                "minute, and the four-letter command slow lists others",
                detail, number, session);
        break;
    case ZKL_NEWS_MULTI_READ:
        zkl_log(ZKL_LOG_WARNING,
                "rejected a multiRead from %s (session 0x%llx): its reply of %lld bytes exceeds "
                "the limit of %lld; raise jute.maxbuffer to at least the reply's size, or read "
                "fewer nodes at once; at most one rejection is logged per minute",
                peer, session, number, (long long)event->limit);
        break;
    case ZKL_NEWS_TTL:
        zkl_log(ZKL_LOG_WARNING,
                "the data has TTL nodes, but extendedTypesEnabled is not set: this server keeps "
                "them, and neither expires nor creates any; add extendedTypesEnabled=true to "
                "zoo.cfg (Apache ZooKeeper may have had it as a JVM flag)");
        break;
    case ZKL_NEWS_TTL_353:
        zkl_log(ZKL_LOG_WARNING,
                "the data has nodes that look like TTL nodes of Apache ZooKeeper 3.5.3: they are "
                "kept, and do not expire; add extendedTypesEnabled=true and "
                "emulate353TTLNodes=true to zoo.cfg (Apache ZooKeeper may have had them as JVM "
                "flags)");
        break;
    case ZKL_NEWS_LOGIN:
        if (number > 0) {
            zkl_log(ZKL_LOG_WARNING,
                    "authentication failed for %s: %s; %lld other attempts also "
                    "failed",
                    peer, detail, number);
        } else {
            zkl_log(ZKL_LOG_WARNING, "authentication failed for %s: %s", peer, detail);
        }
        break;
    case ZKL_NEWS_DIGEST:
        zkl_log(
            ZKL_LOG_WARNING,
            "digest mismatch after zxid 0x%llx: this server's data differs from the leader's; one "
            "of them has lost data, corrupt data or another ensemble's data; this server fetches "
            "the leader's snapshot, at most once per epoch, and does not stand for election until "
            "the digests agree; if this warning repeats, compare the data of all servers",
            (unsigned long long)event->number);
        break;
    }
}

void zkl_host_tell_refusal(const struct zkl_peer *peer, const char *what)
{
    char text[PEER_TEXT_MAX];
    address_text(peer, text);
    zkl_log(ZKL_LOG_CHATTER, "rejected %s: %s", text, what);
}

void zkl_host_tell(struct zkl_host *host)
{
    struct zkl_server_event event;
    for (zkl_server_peek_event(host->server, &event); event.kind != ZKL_NEWS_NONE;
         zkl_server_peek_event(host->server, &event)) {
        /* A mismatch that is in the server's log never prevents a restart. */
        if (event.kind == ZKL_NEWS_DIGEST && host->durable != NULL &&
            zkl_durable_saves_mismatches(host->durable))
            return;
        tell(host, &event);
        zkl_server_pop_event(host->server);
    }
}
