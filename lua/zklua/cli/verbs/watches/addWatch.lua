local verbs = require "zklua.cli.shell.verb"
local watching = require "zklua.cli.shell.watching"

local MODES = { PERSISTENT = "persistent", PERSISTENT_RECURSIVE = "recursive" }

-- In the console: a task tells what comes, until `removewatches`.
local function keep(sh, path, kind, stream)
  local watches = watching.set_of(sh)
  local watch = { path = path, kind = kind, stop = function()
    stream:close()
    return true
  end }
  watches[#watches + 1] = watch
  stream:detach()
  sh.runtime:daemon(function()
    for event in stream do
      watching.note(sh, event)
    end
    watching.take(watches, function(other)
      return other == watch
    end)
  end)
  return true
end

return {
  summary = "set a persistent watch and print its events",
  arguments = { { "PATH", "the node; it need not exist" } },
  options = {
    { "-m --mode MODE", "PERSISTENT_RECURSIVE (default) watches the whole subtree; PERSISTENT only the node",
      choices = { "PERSISTENT", "PERSISTENT_RECURSIVE" } },
  },
  details = [[
Run from a shell, the command prints events until you press Ctrl-C. In the console, events are
printed as they arrive, until you run `removewatches PATH`. A PERSISTENT watch also fires when the
list of children changes.]],
  common = verbs.NO_DRY_RUN,

  run = function(sh, args)
    local kind = MODES[(args.mode or "PERSISTENT_RECURSIVE"):upper()]
    if not kind then
      return nil, ("invalid --mode %q: expected PERSISTENT or PERSISTENT_RECURSIVE"):format(args.mode), "USAGE"
    end
    local client, message, code = sh:client()
    if not client then
      return nil, message, code
    end
    local path = sh:path(args.path)
    for _, watch in ipairs(watching.set_of(sh)) do
      if watch.path == path and watch.kind == kind then
        return true
      end
    end
    local stream
    stream, message, code = client:watch(path, { recursive = kind == "recursive" })
    if not stream then
      return nil, message, code
    elseif sh:has_more_lines() then
      return keep(sh, path, kind, stream)
    end
    while not sh.compat do -- zkCli has gone by now
      local event
      event, message, code = stream:next()
      if not event then
        return nil, message, code
      end
      sh:emit(watching.record(event))
    end
    return true
  end,

  text = watching.text,
}
