local appointment = require "zklua.cli.verbs.held.appointment"
local removal = require "zklua.cli.verbs.held.removal"
local scrape = require "zklua.cli.verbs.held.scrape"
local show = require "zklua.cli.verbs.held.show"

local list = show.run("elections")

return {
  summary = "list leader elections: the leader, since when, and the standbys",
  arguments = show.ARGUMENTS,
  options = { show.LONG, show.WATCH, removal.OPTION, appointment.OPTION, scrape.option() },
  writes = function(args)
    return args.appoint ~= nil or removal.is_wanted(args)
  end,
  destroys = function(args) return args.appoint or args["break"] end,
  confirms = removal.is_wanted,
  details = [[
elections -l /scheduler      include sessions, fencing tokens and nodes

Lists the elections of zklua, Curator's LeaderLatch, Kafka, Patroni, HBase, Solr and others. Those of kazoo and
of Curator's LeaderSelector are listed by `locks`, unless a zklua candidate takes part.
Standbys are listed by priority, lowest first, and then by arrival. The default priority of 100 is not shown.
Times are measured from when a client became a candidate: ZooKeeper does not record when it became the leader.

--appoint returns at once, and ID leads when the old leader has stepped down. If that leader runs
under `elect`, its COMMAND gets SIGTERM. Static elections and LeaderLatch do not support --appoint.

]] .. removal.DETAILS .. "\n\n" .. scrape.DETAILS .. [[

Name each election as a PATH: a search cannot find one without candidates. A PATH with no election
at or below it has no leader, unless a lock is held there.]],

  run = function(sh, args)
    return (args.appoint and appointment.run or list)(sh, args)
  end,
  text = show.text,
}
