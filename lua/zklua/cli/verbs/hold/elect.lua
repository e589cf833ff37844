local container = require "zklua.cli.verbs.hold.container"
local dialect = require "zklua.cli.verbs.hold.dialect"
local hold = require "zklua.cli.verbs.hold.run"
local started_file = require "zklua.cli.verbs.hold.started_file"

local HANGUP = 1 -- a service that lives on after it has only read its files again

return {
  summary = "run a command on the elected leader of several hosts, with failover",
  writes = true,
  arguments = { { "PATH", "the election's path; it need not exist" } },
  command = "COMMAND",
  options = container.options("dialect", { started_file.OPTION, dialect.option("elect") }),
  details = [[
elect /scheduler -- ./scheduler.sh

Start this on every host. Leader election chooses one host to run COMMAND, and the others stand by.
If the leader's host dies or loses its connection to ZooKeeper, the next candidate takes over. A
leader whose COMMAND was terminated for that reason becomes a candidate again.

If COMMAND exits on its own, zklua leaves the election and exits too. To rejoin, have systemd
restart it with Restart=always.

To hand over leadership, call `c:election(PATH):appoint(ID)` in the console or in a program. The old
leader's COMMAND gets SIGTERM, and that host becomes a candidate again.

COMMAND is supervised as with `lock` (see `help lock`).

]] .. hold.status_help(),
  status = hold.status,

  run = dialect.checked("elect", container.checked("elect", hold.apart(function(sh, args, client, command)
    local path = sh:path(args.path)
    local election = client:election(path,
      { id = hold.id(client, command), dialect = args.dialect, container = args.container })
    while true do
      local term, message, why = election:latch()
      if not term then
        return nil, message, why
      end
      local result, problem, status = hold.run(client, command, args.command,
        { held = term, kind = "election", path = path, leaves = true, started_file = args.started_file })
      term:release()
      if not (result and result.lost) or result.stopped and command.asked() ~= HANGUP then
        return hold.finish(sh, command, result, problem, status)
      end
    end
  end))),
}
