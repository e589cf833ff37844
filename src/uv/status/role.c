/* What a member of an ensemble has to tell, as lines of the log: its state in the words that
 * ZooKeeper's people use, its votes, and why it waits. */
#define _POSIX_C_SOURCE 200809L /* what uv.h needs */

#include "ensemble/membership/config.h"
#include "ensemble/state/reasons.h"
#include "uv/common/log.h"
#include "uv/host.h"
#include "uv/status/way.h"

enum { WHY_AGAIN_MS = 60000, WHY_MAX = 1024 };

static void tell_state(const struct zkl_member_event *event)
{
    long long leader = (long long)event->id;
    switch (event->state) {
    case ZKL_SETTLING: break;
    case ZKL_LOOKING: zkl_log(ZKL_LOG_INFO, "LOOKING for a leader"); break;
    case ZKL_FOLLOWING: zkl_log(ZKL_LOG_INFO, "FOLLOWING server %lld", leader); break;
    case ZKL_OBSERVING: zkl_log(ZKL_LOG_INFO, "OBSERVING server %lld", leader); break;
    case ZKL_LEADING: zkl_log(ZKL_LOG_INFO, "LEADING"); break;
    }
}

static void tell_serving(const struct zkl_host *host, long long epoch)
{
    char addresses[ZKL_ADDRESSES_TEXT_MAX];
    if (host->listeners == NULL) return; /* it stops */
    zkl_listeners_describe(host->listeners, addresses, sizeof addresses);
    zkl_log(ZKL_LOG_INFO, "serving at %s from zxid 0x%llx, epoch %lld", addresses,
            (unsigned long long)zkl_server_zxid(host->server), epoch);
}

/* Who cannot join a leader tries again and again. Each time would have the same lines, and between them nobody
 * would find the one that says why. */
static bool is_again(const struct zkl_host *host, const struct zkl_member_event *event)
{
    struct zkl_member_status status;
    zkl_member_status(host->member, &status);
    if (status.refused == ZKL_NO_SERVER) return false;
    if (event->kind == ZKL_MEMBER_VOTE) return true;
    return event->kind == ZKL_MEMBER_STATE &&
           (event->state == ZKL_LOOKING || event->id == status.refused);
}

static void tell(const struct zkl_host *host, const struct zkl_member_event *event)
{
    if (is_again(host, event)) return;
    long long id = (long long)event->id;
    unsigned long long number = (unsigned long long)event->number;
    char detail[WHY_MAX];
    struct zkl_words words = { detail, 0, sizeof detail - 1 };
    if (event->detail != NULL) zkl_reason_put_for_log(&words, event->detail);
    detail[words.size] = '\0';
    switch (event->kind) {
    case ZKL_MEMBER_NONE: break;
    case ZKL_MEMBER_STATE: tell_state(event); break;
    case ZKL_MEMBER_LIST:
        zkl_log(ZKL_LOG_INFO, "member list version %llx is active", number);
        break;
    case ZKL_MEMBER_VOTE:
        zkl_log(ZKL_LOG_INFO, "voting for server %lld, which has zxid 0x%llx", id, number);
        break;
    case ZKL_MEMBER_SYNC:
        zkl_log(ZKL_LOG_INFO, "%s up to zxid 0x%llx %s server %lld", detail, number,
                event->to_learner ? "for" : "from", id);
        break;
    case ZKL_MEMBER_SERVES:
        tell_serving(host, (long long)event->number);
        break;
    case ZKL_MEMBER_READ_ONLY:
        zkl_log(ZKL_LOG_WARNING,
                "no leader: serving read-only clients from zxid 0x%llx; the data may be stale",
                number);
        break;
    case ZKL_MEMBER_LEARNER:
        zkl_log(ZKL_LOG_INFO, "server %lld is up to date", id);
        break;
    case ZKL_MEMBER_LOST:
        if (id == ZKL_NO_SERVER) {
            zkl_log(ZKL_LOG_WARNING, "%s", detail);
        } else {
            zkl_log(ZKL_LOG_WARNING, "lost connection to server %lld: %s", id, detail);
        }
        break;
    case ZKL_MEMBER_REFUSED:
        /* Of others members.c tells, which knows where they are. */
        if (id != ZKL_NO_SERVER) zkl_log(ZKL_LOG_WARNING, "server %lld: %s", id, detail);
        break;
    case ZKL_MEMBER_WAY:
        zkl_way_tell(host->server, event);
        break;
    }
}

static uint32_t hash_of(const char *text, size_t size)
{
    uint32_t hash = 1;
    for (size_t i = 0; i < size; i++) hash = hash * 31 + (uint8_t)text[i];
    return hash;
}

/* Logs an outdated member list with the lines to copy, and repeats the warning once a minute. */
static void tell_outdated(struct zkl_host *host, int64_t now_ms)
{
    char text[WHY_MAX];
    struct zkl_slice list;
    struct zkl_member_status status;
    zkl_member_status(host->member, &status);
    if (status.saves_lists) return; /* the warning names the file */
    size_t size = zkl_member_outdated(host->member, text, sizeof text, &list);
    uint32_t hash = size > 0 ? hash_of(text, size) : 0;
    bool is_new = hash != host->outdated_hash;
    if (!is_new && (size == 0 || now_ms < host->outdated_at_ms)) return;
    host->outdated_hash = hash;
    host->outdated_at_ms = now_ms + WHY_AGAIN_MS;
    if (size == 0) {
        zkl_log(ZKL_LOG_INFO, "the member list in zoo.cfg is current");
        return;
    }
    zkl_log(ZKL_LOG_WARNING, "%.*s", (int)size, text);
    while (is_new && list.size > 0) {
        struct zkl_slice line = zkl_config_take(&list, '\n');
        zkl_log(ZKL_LOG_WARNING, "new member list: %.*s", (int)line.size, (const char *)line.base);
    }
}

/* While there is no leader: when that has lasted for a moment, when the reason is another, and once a
 * minute. */
static void tell_why(struct zkl_host *host, int64_t now_ms)
{
    char why[WHY_MAX];
    struct zkl_member_status status;
    zkl_member_status(host->member, &status);
    size_t size = status.state == ZKL_LOOKING
                      ? zkl_member_why_for_log(host->member, why, sizeof why)
                      : 0;
    if (size == 0) {
        host->why_at_ms = now_ms + ZKL_WHY_MS;
        host->why_hash = 0;
        return;
    }
    uint32_t hash = hash_of(why, size);
    int64_t at_ms = host->why_at_ms + (hash == host->why_hash ? WHY_AGAIN_MS : 0);
    if (now_ms < at_ms) return;
    host->why_hash = hash;
    host->why_at_ms = now_ms + ZKL_WHY_MS;
    zkl_log(ZKL_LOG_WARNING, "no leader yet: %.*s", (int)size, why);
}

void zkl_host_tell_role(struct zkl_host *host, int64_t now_ms)
{
    struct zkl_member_event event;
    for (zkl_member_peek_event(host->member, &event); event.kind != ZKL_MEMBER_NONE;
         zkl_member_peek_event(host->member, &event)) {
        tell(host, &event);
        zkl_member_pop_event(host->member);
    }
    tell_outdated(host, now_ms);
    if (host->bind_retry == NULL) tell_why(host, now_ms);
}
