--- Faults that Apache's servers had, or have, each put back into ours (fields: sim/bugs.lua; `apache` are
--- the numbers of ZOOKEEPER- issues). Where ours has a rule in place of a check, the rule is what goes.
return {
  {
    name = "votes-while-writing", apache = "2845, 4541, 4712",
    what = "a member votes with the state on its disk while writes from its previous role are pending",
    unseen = "disk jobs share one queue, so its reply to the next leader follows all pending writes",
    { file = "src/ensemble/member.c",
      from = "    if (member->held.zxid >= 0 && member->held.zxid < last) return; /* still being written */\n",
      to = "" },
  },
  {
    name = "early-new-leader-ack", trial = "ensemble", apache = "3023, 3911, 4646, 4785",
    what = "a follower acknowledges NEWLEADER before its log and the epoch are on disk",
    { file = "src/ensemble/learner/learner.c",
      from = "ask_disk(member, ZKL_JOB_EPOCHS, held); /* behind all that was learned */",
      to = "ask_disk(member, ZKL_JOB_EPOCHS, held);\n        hold(member);" },
    { file = "src/ensemble/learner/learner.c",
      from = "static void on_new_leader(", to = "static void hold(struct zkl_member *member);\n"
        .. "static void on_new_leader(" },
    { file = "src/ensemble/learner/learner.c",
      from = "    } else if (kind == ZKL_JOB_EPOCHS) {\n        hold(member);", to = "" },
  },
  {
    name = "epoch-before-log", trial = "ensemble", apache = "4643",
    what = "the epoch is written before the transactions that it covers",
    { file = "src/ensemble/member.c",
      from = "    if (may_log && zkl_server_next_txn(",
      to = "    if (may_log && member->job.kind == ZKL_JOB_NONE && zkl_server_next_txn(" },
  },
  {
    name = "any-ack-is-new-leaders", trial = "ensemble", apache = "4685",
    what = "ACKs of transactions overtake the ACK of NEWLEADER, and the first is mistaken for it",
    { file = "src/ensemble/learner/broadcast.c",
      from = "member->learner->phase >= ZKL_HOLDING;", to = "member->learner->phase >= ZKL_SYNCING;" },
    -- the last one: each by itself would be billions, from one epoch to the next
    { file = "src/ensemble/learner/broadcast.c",
      from = "    while (learner->acknowledged < member->held.zxid) {\n"
        .. "        acknowledge(member, ++learner->acknowledged);\n    }",
      to = "    if (learner->acknowledged >= member->held.zxid) return;\n"
        .. "    learner->acknowledged = member->held.zxid;\n"
        .. "    acknowledge(member, learner->acknowledged);" },
    { file = "src/ensemble/leader/following.c",
      from = "    if (zxid == start) { /*", to = "    if (zxid == start || following->stage == ZKL_ASKED) { /*" },
  },
  {
    name = "commit-forgotten", apache = "4394",
    what = "commits between NEWLEADER and UPTODATE are dropped; zklua leaders send none there",
    spec = "tests/c/ensemble/learner_spec.lua", -- by one of Apache's leaders: ours send nothing there
    { file = "src/ensemble/learner/broadcast.c",
      from = "    if (zxid > zkl_server_last_zxid(member->server)) {",
      to = "    if (member->learner->phase == ZKL_HOLDING) return;\n"
        .. "    if (zxid > zkl_server_last_zxid(member->server)) {" },
  },
  {
    name = "tree-without-its-end", trial = "ensemble", apache = "3104",
    what = "a snapshot is assumed to contain everything logged when it was taken, and NEWLEADER is sent before "
      .. "the rest",
    { file = "src/ensemble/leader/sending.c",
      from = "        following->proposed = following->committed = zxid;\n        zkl_channel_say(",
      to = "        following->proposed = following->committed = leader->logged;\n        zkl_channel_say(" },
    { file = "src/server/transactions/learned.c",
      from = "    if (zxid == last + 1) return true;", to = "    if (zxid > last) return true;" },
  },
  {
    name = "half-a-tree", spec = "tests/c/ensemble/learner_spec.lua", apache = "3642",
    what = "a member keeps a partial snapshot when its leader dies during the transfer",
    { file = "src/ensemble/learner/learner.c",
      from = "        member->reload = true; /* until all of it is on disk */\n", to = "" },
  },
  {
    name = "half-a-cut", trial = "ensemble", apache = "5094",
    what = "a member whose leader dies during log truncation votes before the truncation is complete",
    { file = "src/ensemble/member.c",
      from = "    if (member->working != ZKL_JOB_NONE || member->job.kind != ZKL_JOB_NONE) return;\n"
        .. "    if (member->reload) {",
      to = "    if (member->reload) {" },
  },
  {
    name = "newer-tree-survives", spec = "tests/c/store/truncate_spec.lua", apache = "4837",
    what = "a snapshot that is newer than the truncated log survives the truncation",
    { file = "src/store/truncate.c",
      from = "    if (status == 0) status = cut_snapshots(&store->held, last, spared);\n", to = "    (void)spared;\n" },
    { file = "src/store/truncate.c",
      from = "    if (status == 0 && spared != NULL) status = cut_snapshots(&store->held, &last, NULL);\n",
      to = "    if (false) cut_snapshots(&store->held, &last, NULL);\n" },
  },
  {
    name = "disk-fails-once", trial = "ensemble", apache = "4882",
    what = "the member continues after a transient disk error",
    { file = "lua/zklua/sim/member.lua",
      from = [[
        self.disk:carry_out(table.remove(jobs, 1))]],
      to = [[
        local lost = table.remove(jobs, 1)
        if lost.kind ~= "append" or world:random(self.name .. " fails") > 0.01 then
          self.disk:carry_out(lost)
        end]] },
  },
  {
    name = "hole-in-the-log", trial = "ensemble", apache = "2418, 4925",
    what = "a joining member receives the latest transactions, but not the earlier ones",
    { file = "src/ensemble/leader/sending.c",
      from = "    following->proposed = following->committed = zxid;\n"
        .. "    zkl_following_enter(following, ZKL_CATCHES_UP);\n",
      to = "    following->proposed = following->committed = zxid;\n"
        .. "    zkl_following_enter(following, ZKL_CATCHES_UP);\n"
        .. "    if (!cut && zxid + 1 < channel->member->master->committed &&\n"
        .. "        zxid >> 32 == channel->member->master->committed >> 32) {\n"
        .. "        following->proposed = following->committed = zxid + 1;\n    }\n" },
    { file = "src/server/transactions/learned.c",
      from = "    if (zxid == last + 1) return true;", to = "    if (zxid > last) return true;" },
    { file = "src/ensemble/learner/learner.c", -- or the learner would fetch a snapshot
      from = "learner->has_gap = zkl_learner_finds_gap(", to = "learner->has_gap = false && zkl_learner_finds_gap(" },
  },
  {
    name = "epoch-behind-the-log", spec = "tests/c/store/epochs_spec.lua", apache = "2307, 2354",
    what = "after a power loss, a member votes with an epoch file that is older than its log",
    { file = "src/store/held.c",
      from = "held->current_epoch = later(files.current_epoch, files.zxid >> 32);",
      to = "held->current_epoch = later(files.current_epoch, 0);" },
  },
  {
    name = "waits-for-the-absent", trial = "progress", apache = "2930, 3756",
    what = "an unreachable member delays the election of the others",
    { file = "src/ensemble/state/dials.c",
      from = "    if (oldest == NULL) return false;",
      to = "    if (oldest == NULL || member->dialling.next != &oldest->link) return false;" },
  },
  {
    name = "waits-for-a-reader", trial = "ensemble", apache = "4074",
    what = "a follower blocks without a timeout while sending to its leader",
    { file = "src/ensemble/learner/learner.c",
      from = "    if (learner->channel == NULL || learner->channel->paused) return ZKL_NEVER;",
      to = "    if (learner->channel == NULL || learner->channel->paused ||\n"
        .. "        zkl_buffer_size(&learner->channel->output) > 0) {\n        return ZKL_NEVER;\n    }" },
    { file = "src/ensemble/learner/learner.c",
      from = "    if (member->learner->phase != ZKL_SERVING) return ZKL_NEVER;",
      to = "    if (member->learner->phase != ZKL_SERVING ||\n"
        .. "        zkl_buffer_size(&member->learner->channel->output) > 0) {\n        return ZKL_NEVER;\n    }" },
  },
  {
    name = "emptied-disk-votes", trial = "ensemble", apache = "261",
    what = "a member that has lost its disk votes like a new member",
    { file = "src/ensemble/election/voting.c",
      from = "    return voting->empty && voting->is_old;", to = "    return voting->empty && false;" },
  },
  {
    name = "first-snapshot-ranks-last", spec = "tests/c/ensemble/empty_spec.lua",
    what = "a member that has its first snapshot, but not yet the leader's epoch, votes for one that lags",
    { file = "src/ensemble/member.c",
      from = "    if (held.current_epoch == 0 && held.zxid > 0) held", to = "    if (false) held" },
  },
  {
    name = "session-is-stolen", spec = "tests/c/server/forward_spec.lua", apache = "2886",
    what = "a request is executed although its session has moved to another member",
    { file = "src/server/requests/forwarded.c",
      from = "    if (session->askers != learner) return refuse(server, forward, ZKL_CODE_SESSIONMOVED);\n",
      to = "" },
  },
  {
    name = "answer-to-another", spec = "tests/sim/answers_spec.lua", apache = "2684",
    what = "the reply to a request from before a session moved is matched to a later request",
    { file = "src/server/requests/answered.c",
      from = "    if (learned->header.session_id != asked->header.session_id ||\n"
        .. "        learned->header.cxid != asked->xid || learned->header.zxid <= forwarding->given_zxid) {",
      to = "    if (learned->header.session_id != asked->header.session_id) {" },
  },
  {
    name = "no-number-left", trial = "ensemble", apache = "1277",
    what = "the leader stays when its epoch runs out of zxids (here after 60 transactions)",
    { file = "src/server/serve.c",
      from = "#define EPOCH_ZXIDS (UINT32_MAX - 1)", to = "#define EPOCH_ZXIDS 60" },
    { file = "src/ensemble/leader/leader.c",
      from = "leader->phase >= ZKL_OPENING && zkl_server_epoch_spent(member->server)", to = "false" },
  },
  {
    name = "pings-answered-alone", trial = "believer", apache = "",
    what = "a learner answers pings itself, even while it is partitioned from its leader",
    { file = "src/server/requests/pings.c",
      from = "if (pings->are_early && zkl_lease_applies(connection)) {", to = "if (false) {" },
  },
  {
    name = "reads-prove-life", trial = "believer", apache = "",
    what = "a client treats any reply as proof that its session is alive",
    { file = "src/client/lease.c",
      from = "result != NULL && pending->op == ZKL_OP_SYNC", to = "result != NULL" },
  },
  {
    name = "decides-alone", trial = "ensemble", apache = "",
    what = "a leader commits whatever is on its own disk",
    { file = "src/ensemble/leader/acks.c",
      from = "    if (own > decided && is_held_by_quorum(member, own)) decided = own;",
      to = "    if (own > decided) decided = own;" },
  },
  {
    name = "leads-nobody", trial = "ensemble", apache = "",
    what = "a partitioned leader does not step down",
    { file = "src/ensemble/leader/leader.c",
      from = "    if (is_deserted(member)) return",
      to = "    if (is_deserted(member) && leader->epoch < 0) return" },
  },
  {
    name = "held-output-sent", trial = "ensemble", apache = "",
    what = "held connections get the replies and events of uncommitted transactions",
    { file = "src/server/connections/connection.c", from = "    if (connection->held) return;\n", to = "" },
  },
  {
    name = "held-through-trunc", spec = "tests/c/ensemble/hold_spec.lua", apache = "",
    what = "connections stay held although the leader truncates the log",
    { file = "src/ensemble/learner/learner.c",
      from = "    if (packet->type != ZKL_PACKET_DIFF) zkl_server_end_hold(",
      to = "    if (packet->type == ZKL_PACKET_SNAP) zkl_server_end_hold(" },
  },
  {
    name = "held-watches-silent", trial = "ensemble", apache = "",
    what = "transactions that are applied during an election fire no watches",
    { file = "src/server/effects.c", from = "server->serving || server->holds", to = "server->serving" },
  },
  {
    name = "released-while-opening", spec = "tests/c/server/hold_spec.lua", apache = "",
    what = "a new leader sends held output before it has committed a transaction",
    { file = "src/server/hold.c", from = " || !zkl_lets_clients_in(server)) return;",
      to = " || !server->serving) return;" },
  },
  {
    name = "repeated-in-same-epoch", spec = "tests/c/server/hold_spec.lua", apache = "",
    what = "a forwarded write is repeated although the same leader may still propose it",
    { file = "src/server/hold.c", from = "epoch > server->epoch", to = "epoch >= server->epoch" },
  },
  {
    name = "moves-ignored", spec = "tests/c/ensemble/hold_spec.lua", apache = "",
    what = "a member keeps a connection whose session has moved to another member",
    { file = "src/server/requests/moves.c", from = " || connection->session->left_zxid != 0", to = "" },
  },
}
