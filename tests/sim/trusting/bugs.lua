--- Seeded bugs in a connection's lease, the order of replies, and how a member releases its clients.
--- The fields are those of ../bugs.lua.
return {
  {
    name = "unconfirmed-extends", trial = "trusting",
    what = "a request extends its connection's lease before it is confirmed",
    { file = "src/server/connections/lease.c",
      from = "    connection->lease.renewed_ms = server->clock.now_ms;\n",
      to = [[
    connection->lease.renewed_ms = server->clock.now_ms;
    connection->lease.end_ms = server->clock.now_ms + shortest_timeout_ms(connection);
    if (zkl_lease_applies(connection)) schedule_close(connection, 0);
]] },
  },
  {
    name = "resumed-timeout-trusted", trial = "trusting",
    what = "a lease lasts for the timeout of a resumed session, although a new leader knows only a shorter one",
    { file = "src/server/connections/lease.c",
      from = "connection->session->logged_timeout_ms", to = "connection->timeout_ms" },
  },
  {
    name = "ping-overtakes", trial = "trusting",
    what = "a ping is answered before an earlier write, although its client did not ask for that",
    { file = "src/server/requests/order.c",
      from = "op == ZKL_OP_PING && connection->pings.are_early", to = "op == ZKL_OP_PING" },
  },
  {
    name = "isolated-leader-stays", trial = "trusting",
    what = "a leader that hears no quorum keeps its role until syncLimit",
    { file = "src/ensemble/leader/leader.c",
      from = "if (zkl_leader_check_isolation(member)) {", to = "if (zkl_leader_check_isolation(member) && false) {" },
  },
  {
    name = "short-sessions-held", trial = "trusting",
    what = "a leader that may have been replaced keeps short sessions for as long as others",
    { file = "src/server/hold.c",
      from = "silent_ms < zkl_lease_stall_max_ms(each)", to = "silent_ms < INT64_MAX" },
  },
  {
    name = "handshake-kept", trial = "trusting",
    what = "a member keeps a handshake that it cannot confirm for the whole session timeout",
    { file = "src/server/connections/lease.c",
      from = "leases.batch_ms + zkl_lease_stall_max_ms(connection);", to = "leases.batch_ms + INT32_MAX;" },
    { file = "src/server/requests/handshake.c",
      from = "zkl_lease_stall_max_ms(connection)", to = "INT32_MAX" },
  },
  {
    name = "refusal-not-renewed", trial = "trusting",
    what = "a lagging member closes a handshake without renewing its session",
    { file = "src/server/connections/lease.c",
      from = "    zkl_sessions_touch(&server->sessions, session, server->clock.now_ms);\n", to = "" },
  },
  {
    name = "always-refused", trial = "trusting",
    what = "a lagging member keeps refusing a client that has no other member",
    { file = "src/server/connections/lease.c", from = "session) < REFUSALS_MAX", to = "session) <= REFUSALS_MAX" },
  },
  {
    name = "waits-in-partition", trial = "trusting",
    what = "a partitioned member lets a returning client wait as if its link were only slow",
    { file = "src/server/connections/lease.c", from = "|| !is_lagging)", to = "|| (is_lagging && 0))" },
  },
  {
    name = "blocked-winner-again", trial = "trusting",
    what = "each attempt to join a leader with a blocked port gives it more time to gather a quorum",
    { file = "src/ensemble/election/election.c",
      from = "<= member->first_join_ms", to = "<= suspicion->joined_ms" },
  },
  {
    name = "hold-without-end", trial = "trusting",
    what = "a member without a role holds its connections for as long as their leases last",
    { file = "src/server/hold.c", from = "HOLD_MIN_MS = 2000", to = "HOLD_MIN_MS = INT32_MAX" },
  },
  {
    name = "hold-starts-again", trial = "trusting",
    what = "each failed attempt to join a leader starts the hold again",
    { file = "src/server/hold.c", from = "    if (server->holds) return; /* a role", to = "    /* a role" },
  },
}
