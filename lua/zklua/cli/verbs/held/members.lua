local show = require "zklua.cli.verbs.held.show"

return {
  summary = "list group members and other ephemeral nodes, with their age and session",
  arguments = show.ARGUMENTS,
  options = { show.LONG, show.WATCH },
  details = [[
members            list all members, one per line: node, host, age, session
members /servers   list the members under /servers, also those of nested groups

An ephemeral node that does not look like part of a lock, election, queue, task or service is listed
as a member. To list all nodes of one session, use
`find / --owner ID`. If PATH has members itself, the limit of a search below it is only a warning.]],

  run = show.run("members"),
  text = show.text,
}
