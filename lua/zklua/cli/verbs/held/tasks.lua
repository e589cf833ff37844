local lines = require "zklua.cli.verbs.held.lines"
local look_closer = require "zklua.cli.held.look_closer"
local scrape = require "zklua.cli.verbs.held.scrape"
local show = require "zklua.cli.verbs.held.show"
local visible = require "zklua.cli.display.visible"

local list = show.run("tasks", look_closer)
-- Returns a `run` that also finds the pools without workers and waiting tasks.
---@param needs_failure boolean  only those with a failed task
---@return function
local function with_idle(needs_failure)
  return show.run("tasks", function(client, path, ephemerals)
    local things, message, code = look_closer(client, path, ephemerals, true)
    if needs_failure and things and things.search_below and things[#things].states.failed == 0 then
      things[#things], things.search_below = nil, nil
    end
    return things, message, code
  end, function(node)
    return node.path:match("^(.+)/Tasks$") or node.path:match("^(.+)/Failed$")
  end)
end
local list_long, list_all = with_idle(true), with_idle(false)

return {
  summary = "list task pools: waiting, running and failed tasks, and the workers",
  arguments = show.ARGUMENTS,
  options = {
    { "-l --long", "show each worker, and up to 100 unfinished tasks: the progress, or a dead letter's reason",
      overridden_by = { "--prometheus" } },
    show.WATCH,
    scrape.option(),
  },
  details = [[
tasks            list all task pools
tasks -l /work   show the individual tasks

-l also lists a pool that has only failed tasks. To requeue one, run `zklua task retry PATH NAME`.

In --json, `busy` counts the workers that run a task, and `ready_since` is when the waiting task
with the lowest sequence number was submitted or retried.

]] .. scrape.DETAILS .. [[

With --prometheus, idle pools are listed too, and a PATH that does not exist is an error.]],

  run = function(sh, args)
    return (args.prometheus and list_all or args.long and list_long or list)(sh, args)
  end,

  text = function(thing, _, sh)
    local text = { lines.details(thing, sh.screen) }
    for _, task in ipairs(thing.tasks or {}) do
      local more = task.unreadable and "(no permission)" or task.state == "failed" and task.reason
        or task.state == "waiting" and task.tries > 0 and ("attempt %d has failed: %s"):format(task.tries,
          task.reason or "its worker died")
        or task.text
      text[#text + 1] = visible.line(("  %-7s  %s%s%s"):format(task.state, task.name,
        task.worker and ", " .. task.worker or "", more and more ~= "" and ": " .. more:sub(1, 200) or ""))
    end
    return table.concat(text, "\n")
  end,
}
