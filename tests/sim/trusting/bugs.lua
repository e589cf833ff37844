--- Seeded bugs in a connection's lease and in the order of replies. The fields are those of ../bugs.lua.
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
}
