local container = require "zklua.cli.verbs.hold.container"
local hold = require "zklua.cli.verbs.hold.run"
local turn = require "zklua.cli.verbs.hold.turn"

return {
  summary = "register an ephemeral node while a command runs (group membership)",
  writes = true,
  arguments = { { "PATH", "the node, such as /services/mail/web-3" }, { "DATA", "its data, such as 10.0.0.7:25" } },
  command = "COMMAND",
  options = container.options("containers", {
    { "-w --wait TIME", "wait at most TIME if PATH exists (default: two session timeouts)" },
  }),
  details = [[
member /services/mail/web-3 10.0.0.7:25 -- ./mail-server

Other clients see the service in `ls /services/mail` while COMMAND runs. If the session expires, the
node is recreated automatically and COMMAND keeps running.

After a crash, the old node stays until its session expires, so the command waits for it. The exit
status is 75 if another client still has a node at PATH after that wait.

Under systemd, set KillMode=mixed, or a stop sends COMMAND two SIGTERMs.]],
  status = hold.status,

  run = container.with_option(hold.apart(function(sh, args, client, command)
    local path = sh:path(args.path)
    local wait, invalid = turn.wait(args)
    if invalid then
      return nil, invalid, "USAGE"
    end
    local member, message, why = client:member(path, args.data, { container = args.container, wait = wait })
    if not member then
      return nil, message, why
    end
    local result, problem, status = hold.run(client, command, args.command, { kind = "member", path = path })
    member:close()
    return hold.finish(sh, command, result, problem, status)
  end)),
}
