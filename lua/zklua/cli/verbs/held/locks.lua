local removal = require "zklua.cli.verbs.held.removal"
local show = require "zklua.cli.verbs.held.show"

return {
  summary = "list locks: the holder, since when, and the waiters",
  arguments = show.ARGUMENTS,
  options = { show.LONG, show.WATCH, removal.OPTION },
  writes = removal.is_wanted,
  destroys = function(args) return args["break"] end,
  confirms = true,
  details = [[
locks                        list all locks
locks -l /locks/nightly      include sessions, fencing tokens and nodes
locks -w /locks              refresh continuously

Lists the locks, read-write locks and semaphores of zklua, Curator, kazoo and other programs with
the same node layout. Elections of kazoo and of Curator's LeaderSelector look like locks and are
listed too. Any other election is listed if PATH is the election itself.

Times are measured from when a client joined the wait queue: ZooKeeper does not record when it got
the lock.

]] .. removal.DETAILS .. [[


Searching: unless PATH is itself a lock, locks are found with the four-letter command `dump`. If the
server does not answer it in full, the first 100,000 nodes are searched instead. If that limit or an
ACL may have hidden something, the command prints what it found, reports why and exits with status
1; so do `elections`, `queues`, `tasks`, `members` and `services`. A search does not look
below a queue's items, whose names are qn-NUMBER, or below the tasks of a pool.

With --json, each object has the fields that `c:inspect` returns.]],

  run = show.run("locks"),
  text = show.text,
}
