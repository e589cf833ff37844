--- From where on something is worth a word, each with the reason for the number. Everything that `doctor`
--- compares with a number of ours stands here.
local MB, DAY = 1000 * 1000, 86400

return {
  -- Servers ------------------------------------------------------------------

  -- Seconds left at which a near TLS date (zkl_tls_is_near) becomes urgent: a company's CA can take days.
  EXPIRES_NOW = 2 * DAY,

  -- Of a server's limits that end in refusals: time enough to act, and out of reach of an ordinary day.
  PART_USED = 0.8,
  -- Requests that wait: a server stops reading from clients at 1,000 (globalOutstandingLimit).
  OUTSTANDING = 500,
  -- Milliseconds of an average answer, now: programs feel it, and a healthy server needs one or two.
  LATENCY_MS = 100,
  -- Requests between two looks that make an average; fewer are chance, and partly our own.
  REQUESTS = 20,
  -- Milliseconds of an average sync of the log: every write waits for one. A disk of its own needs below 10.
  FSYNC_MS = 50,
  -- Syncs that make an average; fewer are chance.
  FSYNCS = 10,
  -- Elections that a server takes part in: each stops all writes for a while. An upgrade needs two or three.
  ELECTIONS_A_DAY = 5,
  -- Milliseconds of one turn of the event loop that can cause an election: the default of failoverDelay.
  TURN_MS = 1000,
  -- Watches take some 100 bytes of the heap each, and a change wakes all that are at its node.
  WATCHES = 2000000,
  -- Sessions that came back, an hour, for each connection: a network that is well has less than one a day.
  RETURNS_AN_HOUR = 6,
  -- And in all: a single client with a bad cable is no news.
  RETURNS = 20,
  -- Seconds since a connection was made, for it to tell of what goes on.
  LATELY = 300,
  -- Seconds between the two looks at each server: what goes on now is their difference.
  WINDOW = 2,
  -- Seconds that clocks may differ: times of nodes are read by people, and TTLs are minutes.
  CLOCK = 5,
  -- Connections up to which `cons` is asked just for the clock: its answer has 200 bytes for each.
  CONNECTIONS_LISTED = 100,
  -- Sessions up to which `dump` is asked, for ephemeral nodes that have none.
  SESSIONS_LISTED = 5000,

  -- Nodes --------------------------------------------------------------------

  -- Bytes of a request, unless the servers have another jute.maxbuffer; Java's clients take no longer answer.
  PACKET = 0xfffff,
  -- Children whose names are measured: fewer are never too much.
  CHILDREN = 2000,
  -- Nodes that are looked at.
  NODES = 100000,
  -- Seconds for that: who asks has an incident, and a busy or distant server takes minutes for so many.
  WALK = 10,
  -- Of a sequence counter or a version, which end at 2^31 - 1: half, three quarters and 99 %. At 1,000 writes a
  -- second that leaves twelve days, six days and six hours.
  COUNTER_NOTE = 2 ^ 30, COUNTER_SOON = 0.75 * 2 ^ 31, COUNTER_NOW = 0.99 * 2 ^ 31,
  -- Of quotas.
  QUOTAS = 1000,
  -- Nodes of one kind that are named; others are counted.
  NAMED = 3,

  -- Directories --------------------------------------------------------------

  -- Snapshots: autopurge keeps 3 unless told otherwise, and hardly anybody wants more than these.
  SNAPSHOTS = 12,
  -- Seconds in which a file may be unfinished: Apache's server writes snapshots in place.
  FRESH = 300,
  -- Bytes of the newest snapshot and the logs after it up to which a start is tried: the tree takes several times
  -- that in memory, possibly beside a running server.
  DRY_RUN = 200 * MB,
  -- How many times its size a compressed snapshot is assumed to hold.
  COMPRESSION = 10,
  -- Seconds that files may be kept on purpose: autopurge runs once a day at the least, `zklua server` keeps a week.
  KEPT = 8 * DAY,
  -- Seconds until the disk is full.
  FULL_NOW = 2 * DAY, FULL_SOON = 30 * DAY,
  -- Seconds of writing that tell how fast files grow; less is chance.
  GROWTH = DAY / 2,
  -- What the next log sets aside (preAllocSize), and what is written until somebody comes.
  ROOM = 200 * MB,
}
