/* See lists.h. */
#include "ensemble/state/lists.h"

#include "ensemble/state/state.h"
#include "wire/codec.h"

void zkl_lists_free(struct zkl_member *member)
{
    zkl_config_free(&member->allocator, member->lists.inactive);
    zkl_config_free(&member->allocator, member->lists.proposed);
    zkl_config_free(&member->allocator, member->lists.former);
    zkl_buffer_free(&member->lists.record);
}

/* --- changes ----------------------------------------------------------------------------------- */

static void on_change(struct zkl_member *member)
{
    member->lists.changed = true;
    if (member->options.reconfig_enabled) member->lists.replaced = true;
}

/* Takes `list`, which may be NULL. */
static void set_proposed(struct zkl_member *member, struct zkl_config *list)
{
    struct zkl_config *replaced = member->lists.proposed;
    member->lists.proposed = list;
    member->lists.decided = false;
    on_change(member);
    zkl_config_free(&member->allocator, replaced);
}

/* Returns the list that is no longer needed. A removed server keeps its ports. */
static struct zkl_config *activate(struct zkl_member *member, struct zkl_config *list)
{
    struct zkl_config *replaced = member->config;
    member->config = list;
    zkl_member_tell(member, ZKL_MEMBER_LIST, ZKL_NO_SERVER, list->version, NULL);
    if (zkl_config_find(replaced, member->options.id) == NULL) return replaced;
    struct zkl_config *unused = member->lists.former;
    member->lists.former = replaced;
    return unused;
}

/* Takes `list`. */
static void set_committed(struct zkl_member *member, struct zkl_config *list)
{
    struct zkl_lists *lists = &member->lists;
    struct zkl_config *replaced = lists->inactive, *dropped = NULL;
    if (lists->proposed != NULL && lists->proposed->version <= list->version) {
        if (lists->proposed != list) dropped = lists->proposed;
        lists->proposed = NULL;
        lists->decided = false;
    }
    if (member->options.reconfig_enabled) {
        replaced = activate(member, list);
    } else {
        lists->inactive = list;
    }
    on_change(member);
    zkl_config_free(&member->allocator, replaced);
    zkl_config_free(&member->allocator, dropped);
}

bool zkl_lists_store_commit(struct zkl_member *member)
{
    struct zkl_lists *lists = &member->lists;
    if (!lists->decided) lists->decided = lists->changed = true;
    return zkl_lists_are_stored(lists);
}

void zkl_lists_commit(struct zkl_member *member)
{
    struct zkl_lists *lists = &member->lists;
    bool is_recorded = lists->decided && !lists->changed;
    set_committed(member, lists->proposed);
    lists->changed = !is_recorded;
}

/* --- learning ---------------------------------------------------------------------------------- */

static int64_t newest_version(const struct zkl_member *member)
{
    const struct zkl_config *proposed = member->lists.proposed;
    return (proposed != NULL ? proposed : zkl_lists_committed(member))->version;
}

static struct zkl_config *parse(struct zkl_member *member, struct zkl_slice text)
{
    int status;
    struct zkl_config *list = zkl_config_parse(&member->allocator, text, &status);
    member->lists.incomplete = status == ZKL_E_NOMEM;
    return list;
}

const char *zkl_lists_fault(const struct zkl_member *member)
{
    return member->lists.incomplete ? "out of memory" : ZKL_LIST_IS_INVALID;
}

bool zkl_lists_hear_committed(struct zkl_member *member, struct zkl_slice text)
{
    if (zkl_config_version(text) <= zkl_lists_committed(member)->version) return true;
    struct zkl_config *list = parse(member, text);
    if (list != NULL) set_committed(member, list);
    return list != NULL;
}

static bool propose(struct zkl_member *member, struct zkl_slice text)
{
    struct zkl_config *list = parse(member, text);
    if (list != NULL) set_proposed(member, list);
    return list != NULL;
}

bool zkl_lists_hear_proposed(struct zkl_member *member, struct zkl_slice text)
{
    struct zkl_lists *lists = &member->lists;
    if (zkl_config_version(text) <= newest_version(member)) return true;
    /* A leader has one reconfig at a time. */
    if (lists->from_leader && lists->proposed != NULL) zkl_lists_commit(member);
    return propose(member, text);
}

bool zkl_lists_hear_leader(struct zkl_member *member, struct zkl_slice text, int64_t epoch)
{
    struct zkl_lists *lists = &member->lists;
    int64_t version = zkl_config_version(text);
    int64_t proposed = lists->proposed != NULL ? lists->proposed->version : 0;
    lists->from_leader = true;
    /* As a mere proposal it would be dropped after a crash, and it may have replaced a list that
     * this member has missed. Only a commit in the leader's own epoch implies a quorum. */
    if (zkl_is_reconfigured(version) && zkl_epoch_of(version) == epoch &&
        version <= member->committed_to) {
        return zkl_lists_hear_committed(member, text);
    }
    if (version == proposed) return true;
    /* This leader's own proposal has overtaken its NEWLEADER. */
    if (version < proposed && zkl_is_reconfigured(proposed) && zkl_epoch_of(proposed) == epoch &&
        proposed <= zkl_server_last_zxid(member->server)) {
        return zkl_lists_hear_committed(member, text);
    }
    if (version > zkl_lists_committed(member)->version) return propose(member, text);
    if (proposed != 0) set_proposed(member, NULL);
    return true;
}

bool zkl_lists_precede_snapshot(struct zkl_member *member, struct zkl_slice text)
{
    const struct zkl_config *proposed = member->lists.proposed;
    int64_t version = zkl_config_version(text);
    if (version <= zkl_lists_committed(member)->version) return true;
    return (proposed != NULL && proposed->version == version) || propose(member, text);
}

/* Whether no leader can have counted this member for the proposed list. Its own leader counts the
 * ACK of its transaction. A later leader counts the ACK of NEWLEADER, with or without the
 * transaction, so a member with a later epoch keeps the list until another NEWLEADER replaces it. */
static bool is_orphaned(const struct zkl_member *member, int64_t tree_version)
{
    const struct zkl_config *proposed = member->lists.proposed;
    int64_t last = member->held.zxid, epoch = member->held.current_epoch;
    if (proposed == NULL || !zkl_is_reconfigured(proposed->version) || last <= 0) return false;
    int64_t version = proposed->version;
    if (tree_version >= version) return false;
    if (zkl_epoch_of(last) == zkl_epoch_of(version) && last >= version) return false;
    return epoch <= zkl_epoch_of(version) && zkl_epoch_of(last) <= zkl_epoch_of(version);
}

/* A member that takes part in reconfigs has stored each list before its transaction, so it needs
 * the tree's only if an orphaned list has replaced that. What else its tree holds may come from a
 * backup of another ensemble, and so may any first list. */
void zkl_lists_read_tree(struct zkl_member *member)
{
    struct zkl_slice text = zkl_server_member_list(member->server);
    int64_t version = zkl_config_version(text);
    member->lists.from_leader = false;
    if (member->lists.decided) zkl_lists_commit(member);
    if (member->options.reconfig_enabled) {
        if (!is_orphaned(member, version)) return;
        set_proposed(member, NULL);
    }
    if (zkl_is_reconfigured(version) && zkl_epoch_of(version) <= member->held.accepted_epoch) {
        zkl_lists_hear_proposed(member, text);
    }
}

/* The others would adopt a wildcard address, and could no longer reach that server. */
static bool has_wildcard(const struct zkl_config *list)
{
    for (size_t i = 0; i < list->count; i++) {
        if (zkl_host_is_wildcard(list->servers[i].host)) return true;
    }
    return false;
}

bool zkl_lists_propose_first(struct zkl_member *member, int64_t epoch)
{
    if (!member->options.reconfig_enabled || newest_version(member) != 0) return true;
    if (has_wildcard(member->config)) return true;
    struct zkl_config *list = zkl_config_with_version(&member->allocator, member->config,
                                                      zkl_epoch_start(epoch));
    if (list != NULL) set_proposed(member, list);
    return list != NULL;
}

/* --- consequences ------------------------------------------------------------------------------ */

const struct zkl_config *zkl_lists_committed(const struct zkl_member *member)
{
    return member->lists.inactive != NULL ? member->lists.inactive : member->config;
}

const struct zkl_config *zkl_lists_next(const struct zkl_member *member)
{
    return member->options.reconfig_enabled ? member->lists.proposed : NULL;
}

bool zkl_lists_keep_leader(const struct zkl_member *member, int64_t leader)
{
    const struct zkl_config *next = zkl_lists_next(member);
    if (next == NULL || !zkl_is_reconfigured(next->version)) return true;
    const struct zkl_member_address *before = zkl_config_find(member->config, leader);
    if (before == NULL || !zkl_config_votes(next, leader)) return false;
    struct zkl_member_address after = *zkl_config_find(next, leader);
    after.election_port = before->election_port;
    return zkl_address_same(before, &after);
}

bool zkl_lists_supersede(const struct zkl_member *member, struct zkl_slice text)
{
    const struct zkl_config *committed = zkl_lists_committed(member);
    if (!member->options.reconfig_enabled && member->lists.inactive == NULL) return false;
    return text.size > 0 && zkl_config_version(text) < committed->version &&
           !zkl_config_same_voters(committed->text, text, false);
}

/* --- without reconfigEnabled ------------------------------------------------------------------- */

static bool differs(const struct zkl_member *member, const struct zkl_config *list)
{
    return list != NULL && !member->options.reconfig_enabled &&
           !zkl_config_same_quorums(member->config, list);
}

bool zkl_lists_forbid_voting(const struct zkl_member *member)
{
    const struct zkl_lists *lists = &member->lists;
    if (member->options.reconfig_enabled) return false;
    return lists->incomplete || differs(member, lists->inactive) ||
           differs(member, lists->proposed);
}

static void say_version(struct zkl_words *words, int64_t version)
{
    char digits[ZKL_HEX_SIZE_MAX];
    size_t size = zkl_format_hex(digits, (uint64_t)version);
    zkl_words_slice(words, (struct zkl_slice) { (const uint8_t *)digits + 2, size - 2 });
}

struct zkl_slice zkl_lists_explain(const struct zkl_member *member, struct zkl_words *words)
{
    const struct zkl_lists *lists = &member->lists;
    bool committed = differs(member, lists->inactive);
    const struct zkl_config *list = committed ? lists->inactive : lists->proposed;
    if (!zkl_lists_forbid_voting(member)) return ZKL_NO_DATA;
    /* A connected leader is about to commit it. */
    if (!lists->incomplete && !committed && lists->from_leader) return ZKL_NO_DATA;
    zkl_words_put(words, "outdated member list: ");
    zkl_words_put(words, member->observer ? "this observer may not find the next leader"
                                          : "this server does not vote or lead");
    if (lists->incomplete) {
        zkl_words_put(words, ", because the ensemble's list did not fit into memory; restart it");
        return ZKL_NO_DATA;
    }
    zkl_words_put(words, committed ? ", because zoo.cfg differs from the ensemble's list"
                                   : ", because a reconfig may have changed the members");
    zkl_words_put(words, " (version ");
    say_version(words, list->version);
    zkl_words_put(words, ": ");
    zkl_config_say(list, words);
    zkl_words_put(words, "); set reconfigEnabled=true in zoo.cfg and restart this server. Only if "
                         "zoo.cfg is newer than that list, add version=");
    say_version(words, list->version);
    zkl_words_put(words, " instead");
    return list->text;
}
