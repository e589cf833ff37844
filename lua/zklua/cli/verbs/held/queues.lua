local look = require "zklua.cli.held.look"
local queues = require "zklua.cli.held.queues"
local scrape = require "zklua.cli.verbs.held.scrape"
local show = require "zklua.cli.verbs.held.show"

local function look_and_count(client, path, ephemerals)
  return queues.complete(client, path, look(client, path, ephemerals))
end

-- Of the queues that `c:inspect` misses, -l shows those with an idle worker or a failing item.
local function look_for_workers(client, path, ephemerals)
  local things, message, code = look_and_count(client, path, ephemerals)
  local inferred = things and things.inferred
  if inferred and (inferred.idle and inferred.idle[1] or (inferred.failing or 0) > 0) then
    inferred.unread = inferred.ready + inferred.delayed
  elseif inferred and not things.search_below then -- the path does not exist
    return look(client, path, ephemerals)
  elseif inferred then
    table.remove(things)
  end
  return things, message, code
end

-- The plain listing counts only what is too large for `c:inspect`.
local function look_briefly(client, path, ephemerals)
  local things, message, code = look(client, path, ephemerals)
  if things and things[1] and things[1].kind == "unknown" then
    return queues.complete(client, path, things)
  end
  return things, message, code
end

local run_json, run_long = show.run("queues", look_and_count, queues.owner),
  show.run("queues", look_for_workers, queues.owner)
local run_text = show.run("queues", look_briefly)

return {
  summary = "list queues: their length, the age of the oldest item, and the consumers",
  arguments = show.ARGUMENTS,
  options = { show.LONG, show.WATCH, scrape.option() },
  details = [[
queues -l /jobs   show who processes which item since when, the idle workers, and the first waiting items

-l also shows the first 20 items that have failed and will be retried: the number of failed attempts,
and the last reason if you may read the item. In --json, they are in `failing_items`, with `path`,
`attempts` and `reason`, and `failing` counts all of them.

Use `get` to see an item's data. --json adds the counts `ready`, `running`, `delayed` (by this
host's clock) and `dead`, the list `idle` of the workers that hold no item, the number `busy` of the
others, and `ready_since`: when the oldest ready item was added or became due. `busy` is left out
above 1,000 claims, tickets and worker nodes. If no queue is listed, the message on standard error
gives the number of dead letters at PATH.

If an ACL hides one of these counts or a worker, the queue has `unreadable` in --json, and -l and
--json exit with status 1. An item that you may not read is counted like any other.

]] .. scrape.DETAILS .. [[

--prometheus needs permission to read the oldest item. With it, a PATH that does not exist is an error,
and one without children is an empty queue.]],

  run = function(sh, args)
    return ((sh.json or args.prometheus) and run_json or args.long and run_long or run_text)(sh, args)
  end,
  text = show.text,
}
