local verbs = require "zklua.cli.shell.verb"
local watching = require "zklua.cli.shell.watching"
local zkcli = require "zklua.cli.shell.zkcli"

return {
  summary = "remove the watches that the console has set on a node",
  arguments = { { "PATH", "the node" } },
  options = {
    { "-c --children", "remove child watches (ls -w)" },
    { "-d --data", "remove data watches (get -w, stat -w)", overridden_by = { "--children" } },
    { "-p --persistent", "remove persistent watches (addWatch -m PERSISTENT)",
      overridden_by = { "--children", "--data" } },
    { "-r --recursive", "remove persistent recursive watches (addWatch)",
      overridden_by = { "--children", "--data", "--persistent" } },
    { "-a --any", "remove all watches (default)",
      overridden_by = { "--children", "--data", "--persistent", "--recursive" } },
    { "-l --local", "remove them even while disconnected; zklua always does this" },
  },
  details = [[
Use this command in the console. Run from a shell, each command opens a new session, which has no
watches.]],
  common = verbs.NO_DRY_RUN,

  run = function(sh, args)
    local path = sh:path(args.path)
    local kind = args.children and "child" or args.data and "data" or args.persistent and "persistent"
      or args.recursive and "recursive"
    local taken = watching.take(watching.set_of(sh), function(watch)
      return watch.path == path and (not kind or kind == watch.kind)
    end)
    if not taken[1] then
      return nil, ("NOWATCHER: no matching watch on %s"):format(path), "NOWATCHER"
    end
    for _, watch in ipairs(taken) do
      watch.stop()
      sh:emit({ path = path, kind = watch.kind })
    end
    return true
  end,

  text = function() end,

  compat = function(record)
    return zkcli.event(record.kind, record.path)
  end,
}
