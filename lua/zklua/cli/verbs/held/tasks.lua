local lines = require "zklua.cli.verbs.held.lines"
local look_closer = require "zklua.cli.held.look_closer"
local show = require "zklua.cli.verbs.held.show"
local visible = require "zklua.cli.display.visible"

return {
  summary = "list task pools: waiting, running and failed tasks, and the workers",
  arguments = show.ARGUMENTS,
  options = {
    { "-l --long", "show each worker, and up to 100 unfinished tasks: the progress, or a dead letter's reason" },
    show.WATCH,
  },
  details = [[
tasks            list all task pools
tasks -l /work   show the individual tasks

To requeue a failed task, call `c:tasks(PATH):retry(NAME)` in the console.]],

  run = show.run("tasks", look_closer),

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
