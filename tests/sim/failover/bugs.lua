--- Seeded bugs in the client's lease and early failover. The fields are those of ../bugs.lua.
return {
  {
    name = "lease-by-handshake", trial = "failover",
    what = "a reconnection handshake extends the lease",
    { file = "src/client/session.c", from = "bool is_new = granted->asked_id == 0;", to = "bool is_new = true;" },
  },
  {
    name = "stays-when-silent", trial = "failover",
    what = "the client waits for a silent server for two thirds of the session timeout",
    { file = "src/client/failover.c",
      from = "return !session->readonly && ", to = "return session->readonly && " },
  },
  {
    name = "waits-for-handshake", trial = "failover",
    what = "a hung server uses up the time for the others when the client connects",
    { file = "src/client/failover.c",
      from = "return main_attempt(client)->link != client->failover.return_link;", to = "return false;" },
  },
  {
    name = "moves-unprobed", trial = "failover",
    what = "the client leaves a silent server without finding one that serves",
    { file = "src/client/failover.c", from = "} else if (failover->may_probe) {", to = "} else if (false) {" },
  },
  {
    name = "probe-with-id", trial = "failover",
    what = "a probe carries the session's id",
    { file = "src/client/session.c", from = "session->real && !opened->anonymous ?", to = "session->real ?" },
  },
  {
    name = "write-abandoned", trial = "failover",
    what = "the client waits no longer for an unrepeatable write than for a read",
    { file = "src/client/requests.c",
      from = "pending->unrepeatable = !zkl_op_is_read(request->op);",
      to = "pending->unrepeatable = !zkl_op_is_read(request->op) && false;" },
  },
  {
    name = "large-is-silent", trial = "failover",
    what = "the time that a large reply takes to arrive counts as silence",
    { file = "src/client/failover.c", from = "is_receiving ? attempt", to = "is_receiving && false ? attempt" },
  },
  {
    name = "event-is-answer", trial = "failover",
    what = "watch events keep the client at a server that its requests do not reach",
    { file = "src/client/failover.c",
      from = "(int64_t)(size / DOWNLOAD_BYTES_PER_MS)", to = "(int64_t)size * 1000" },
  },
}
