local look = require "zklua.cli.held.look"
local queues = require "zklua.cli.held.queues"
local show = require "zklua.cli.verbs.held.show"

local function look_and_count(client, path, ephemerals)
  return queues.complete(client, path, look(client, path, ephemerals))
end

local run_text, run_json = show.run("queues"), show.run("queues", look_and_count, queues.owner)

return {
  summary = "list queues: their length, the age of the oldest item, and the consumers",
  arguments = show.ARGUMENTS,
  options = { show.LONG, show.WATCH },
  details = [[
queues -l /jobs   show who processes which item since when, and the first waiting items

Use `get` to see an item's data. --json adds the counts `ready`, `running`, `delayed` (by this
host's clock) and `dead`.]],

  run = function(sh, args)
    return (sh.json and run_json or run_text)(sh, args)
  end,
  text = show.text,
}
