--- Seeded bugs in reconfiguration and sync (fields: sim/bugs.lua).
local BOTH_QUORUMS = "    return zkl_config_is_quorum(member->config, servers) &&\n"
  .. "           (next == NULL || zkl_config_is_quorum(next, servers));"

return {
  {
    name = "old-quorum-only", trial = "reconfig",
    what = "a leader commits a reconfig with a quorum of the old list alone",
    { file = "src/ensemble/state/state.c", from = BOTH_QUORUMS,
      to = "    (void)next;\n    return zkl_config_is_quorum(member->config, servers);" },
  },
  {
    name = "new-quorum-only", trial = "reconfig",
    what = "a leader commits a reconfig with a quorum of the new list alone",
    { file = "src/ensemble/state/state.c", from = BOTH_QUORUMS,
      to = "    return zkl_config_is_quorum(next != NULL ? next : member->config, servers);" },
  },
  {
    name = "ack-before-list", trial = "reconfig",
    what = "a follower acknowledges a reconfig before it has stored the proposed list",
    { file = "src/ensemble/state/lists.c",
      from = "    member->lists.changed = true;\n",
      to = "    if (member->learner == NULL || member->lists.proposed == NULL) member->lists.changed = true;\n" },
  },
  {
    name = "proposal-forgotten", trial = "reconfig",
    what = "a member that restarts ignores its stored proposed list",
    { file = "src/ensemble/state/lists_record.c",
      from = "!zkl_lists_hear_proposed(member, proposed)", to = "false" },
  },
  {
    name = "acknowledged-list-dropped", trial = "reconfig",
    what = "a member drops a proposed list that it has acknowledged in NEWLEADER, because its transaction is missing",
    { file = "src/ensemble/state/lists.c",
      from = "epoch <= zkl_epoch_of(version) && zkl_epoch_of(last) <= zkl_epoch_of(version);",
      to = "epoch <= zkl_epoch_of(version) || last > zkl_epoch_start(epoch);" },
  },
  {
    name = "transactions-before-list", spec = "tests/c/ensemble/lists_spec.lua",
    what = "a learner stores its leader's transactions or snapshot before the list in NEWLEADER",
    { file = "src/ensemble/learner/learner.c", from = "    zkl_learner_look_ahead(member);\n", to = "" },
  },
  {
    name = "reconfig-answered-early", trial = "reconfig",
    what = "a reconfig is answered while a quorum of the new list has not stored its commit",
    { file = "src/ensemble/leader/reconfig_leader.c",
      from = "    member->leader->unanswered = member->config->version;\n", to = "" },
  },
  {
    name = "round-of-joiner-ignored", trial = "reconfig",
    what = "a voter ignores the election round of a server that only the proposed list makes a voter",
    { file = "src/ensemble/election/voting.c",
      from = "    if (!undecided && !zkl_config_votes(",
      to = "    (void)undecided;\n    if (!zkl_config_votes(" },
  },
  {
    name = "sync-unconfirmed", trial = "reconfig",
    what = "a leader answers a sync without confirming that it still has a quorum",
    { file = "src/ensemble/leader/rounds.c",
      from = "    if (zkl_leader_is_confirmed(member, leader->round)) return leader->round;",
      to = "    if (leader->round > 0) return leader->round;" },
  },
}
