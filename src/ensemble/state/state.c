/* The parts of a member that its roles read and change. Nothing here calls a role. */
#include "ensemble/state/reasons.h"
#include "ensemble/state/state.h"

const struct zkl_member_address *zkl_member_find(const struct zkl_member *member, int64_t id)
{
    return zkl_config_find(member->config, id);
}

bool zkl_member_is_quorum(const struct zkl_member *member, const struct zkl_ids *servers)
{
    const struct zkl_config *next = zkl_lists_next(member);
    return zkl_config_is_quorum(member->config, servers) &&
           (next == NULL || zkl_config_is_quorum(next, servers));
}

bool zkl_member_busy(const struct zkl_member *member)
{
    return member->working == ZKL_JOB_TRUNCATE || member->working == ZKL_JOB_RELOAD;
}

bool zkl_member_observes(const struct zkl_member *member)
{
    const struct zkl_member_address *own = zkl_member_find(member, member->options.id);
    return own != NULL && own->observer;
}

const struct zkl_member_address *zkl_member_own(const struct zkl_member *member)
{
    const struct zkl_member_address *own = zkl_member_find(member, member->options.id);
    return own != NULL ? own : zkl_config_find(member->lists.former, member->options.id);
}

struct zkl_slice zkl_member_list(const struct zkl_member *member)
{
    return member->config->text;
}

struct zkl_slice zkl_member_proposed_list(const struct zkl_member *member)
{
    return member->lists.proposed != NULL ? member->lists.proposed->text : ZKL_NO_DATA;
}

static bool record_end(struct zkl_member *member, const char *why, bool refuses)
{
    bool has_role = member->state != ZKL_SETTLING && member->state != ZKL_LOOKING;
    if (!has_role || member->ending.due) return false;
    member->ending.due = true;
    member->ending.refuses = refuses;
    member->ending.why = why;
    return true;
}

void zkl_member_leave(struct zkl_member *member, const char *why)
{
    record_end(member, why, false);
}

void zkl_member_refuse(struct zkl_member *member, const char *why)
{
    struct zkl_words copy = { member->ending.text, 0, sizeof member->ending.text - 1 };
    if (!record_end(member, member->ending.text, true)) return;
    zkl_words_put(&copy, why);
    copy.text[copy.size] = '\0';
}

void zkl_member_serve(struct zkl_member *member, enum zkl_role role, int64_t epoch)
{
    member->served = true;
    const struct zkl_config *list = zkl_lists_committed(member);
    zkl_server_list_versioned_members(member->server, list->text, list->version);
    zkl_server_serve(member->server, role, epoch, member->clock);
}

void zkl_member_settled(struct zkl_member *member)
{
    member->refused = ZKL_NO_SERVER;
    member->joins = 0;
    member->failed_terms = 0;
}

void zkl_member_ask(struct zkl_member *member, enum zkl_job_kind kind, struct zkl_held held)
{
    ZKL_ASSERT(member->job.kind == ZKL_JOB_NONE && member->working == ZKL_JOB_NONE);
    member->job = (struct zkl_job) { .kind = kind,
                                     .held = held,
                                     .committed = member->last_committed };
}

static int64_t find_applicable(const struct zkl_member *member)
{
    int64_t logged = member->held.zxid;
    if (member->served && member->copied_to > logged) logged = member->copied_to;
    return member->committed_to < logged ? member->committed_to : logged;
}

bool zkl_member_can_apply(const struct zkl_member *member)
{
    int64_t zxid = find_applicable(member), applied = zkl_server_zxid(member->server);
    /* The client of a reconfig gets its reply when the commit is durable here. */
    int64_t version = member->config->version;
    if (member->served && zxid >= version && applied < version &&
        !zkl_lists_are_stored(&member->lists)) {
        return false;
    }
    return zxid > applied;
}

void zkl_member_apply(struct zkl_member *member)
{
    if (!zkl_member_can_apply(member)) return;
    zkl_server_committed(member->server, find_applicable(member), member->clock);
}

void zkl_member_commit(struct zkl_member *member, int64_t zxid)
{
    if (zxid > member->committed_to) member->committed_to = zxid;
    zkl_member_apply(member);
}

void zkl_member_say_refusal(const struct zkl_member *member, bool for_log, struct zkl_words *words)
{
    zkl_words_put(words, "server ");
    zkl_words_number(words, member->refused);
    zkl_words_put(words, ": ");
    if (for_log) {
        zkl_reason_put_for_log(words, member->refusal);
    } else {
        zkl_words_put(words, member->refusal);
    }
}
