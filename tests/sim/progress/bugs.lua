--- Seeded bugs in the rules for slow disks, partial partitions, early failover and leases. The fields are those of
--- ../bugs.lua.
return {
  {
    name = "leader-in-every-quorum", trial = "progress",
    what = "a leader commits only what is on its own disk",
    { file = "src/ensemble/leader/acks.c",
      from = "    if (member->held.zxid >= zxid) zkl_ids_add(",
      to = "    if (member->held.zxid < zxid) return false;\n    zkl_ids_add(" },
  },
  {
    name = "unwritten-counts", trial = "progress",
    what = "a leader counts itself for a transaction that is not on its disk",
    { file = "src/ensemble/leader/acks.c",
      from = "    if (member->held.zxid >= zxid) zkl_ids_add(", to = "    zkl_ids_add(" },
  },
  {
    name = "hung-winner-stays", trial = "progress",
    what = "the winner of an election keeps leading while its disk hangs",
    { file = "src/ensemble/state/disk_watch.c",
      from = "if (!is_held_up || member->leader == NULL ||", to = "if (is_held_up || member->leader != NULL ||" },
  },
  {
    name = "unreachable-candidate", trial = "progress",
    what = "members vote for a candidate that they cannot reach, and wait for it",
    { file = "src/ensemble/election/voting.c",
      from = "candidate != NULL && candidate->speaks && now_ms >= candidate->shunned_until_ms &&",
      to = "candidate != NULL &&" },
    { file = "src/ensemble/election/suspicion.c", -- this rule alone would end the wait after the failover delay
      from = "(member->served || leader->kind == ZKL_PEER_WITH_HEALTH)", to = "member->served" },
  },
  {
    name = "waits-for-sync-limit", trial = "progress",
    what = "followers stay with a silent leader until syncLimit",
    { file = "src/ensemble/election/suspicion.c",
      from = "if (quorum_agrees(member)) {", to = "if (quorum_agrees(member) && now_ms < 0) {" },
  },
  {
    name = "leaves-without-quorum", trial = "progress",
    what = "a follower leaves its leader although no quorum suspects it",
    { file = "src/ensemble/election/suspicion.c",
      from = "if (quorum_agrees(member)) {", to = "if (quorum_agrees(member) || probes) {" },
  },
  {
    name = "own-pause-is-silence", trial = "progress",
    what = "a follower counts its own pause as the leader's silence",
    { file = "src/ensemble/election/suspicion.c",
      from = "    if (late_ms > probe_interval_ms(member)) member->leader_alive_ms = now_ms;\n", to = "" },
  },
  {
    name = "pings-unconfirmed", trial = "progress",
    what = "a leader answers its clients' pings and reconnections without a quorum",
    { file = "src/server/requests/leader_syncs.c",
      from = "    forwards->batch_round = round;\n",
      to = "    forwards->batch_round = round;\n    zkl_sessions_confirm_round(server, round);\n" },
  },
}
