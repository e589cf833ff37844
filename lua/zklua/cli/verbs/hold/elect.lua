local candidates = require "zklua.recipes.election.candidates"
local check_options = require "zklua.cli.verbs.hold.check_options"
local container = require "zklua.cli.verbs.hold.container"
local dialect = require "zklua.cli.verbs.hold.dialect"
local hold = require "zklua.cli.verbs.hold.run"
local leader_checks = require "zklua.cli.verbs.hold.leader_checks"
local roster = require "zklua.contender.roster"
local started_file = require "zklua.cli.verbs.hold.started_file"

local HANGUP = 1 -- a service that lives on after it has only read its files again
local UNHEALTHY = 79 -- the exit status after failed checks; sysexits.h ends at 78
local FALL, START_PERIOD = 3, 300
local ID_MAX = 200 -- bytes
local PRIORITY_MAX = candidates.PRIORITY_MAX

--- Returns what is wrong with --id or --priority, or nil.
---@param args table
---@return string|nil
local function problem_of(args)
  local id, priority = args.id, args.priority
  if id and #id > ID_MAX then
    return ("invalid --id: expected 1 to %d bytes, got %d"):format(ID_MAX, #id)
  elseif id and roster.unsigned(id) ~= id then -- the candidate would be listed under another id, or step down at once
    return ("invalid --id %q: its ending is reserved for the election's own use"):format(id)
  elseif priority and type(args.dialect) == "table" then
    return "--priority cannot be used with --dialect prefix=TEXT: such node names have no field for it"
  end
end

local campaign = hold.apart(function(sh, args, client, command, check)
  local path, id = sh:path(args.path), args.id or hold.id(client, command)
  local election = client:election(path,
    { id = id, priority = args.priority, dialect = args.dialect, container = args.container })
  while true do
    local term, message, why = election:latch()
    if not term then
      return nil, message, why
    end
    local checks = check and leader_checks.new(sh, command, term, check) or {}
    local result, problem, status = hold.run(client, command, args.command, { held = term, kind = "election",
      path = path, leaves = true, started_file = args.started_file, env = { ZKLUA_HOLDER = id },
      on_start = checks.start, on_exit = checks.stop })
    term:release()
    if checks.kill_at and not (result and result.lost) then
      return hold.finish(sh, command, { code = UNHEALTHY })
    end
    local signal, _, is_ending = command.asked()
    if not (result and result.lost) or result.stopped and (signal ~= HANGUP or is_ending) then
      return hold.finish(sh, command, result, problem, status)
    end
  end
end)

return {
  summary = "run a command on the elected leader of several hosts, with failover",
  writes = true,
  arguments = { { "PATH", "the election's path; it need not exist" } },
  command = "COMMAND",
  options = container.options("dialect", {
    { "--id ID", "this candidate's unique name, for `elections` (default: HOST/PID)" },
    { "--priority N", "0 to 999; the lowest wins the next election, but never preempts the leader (default: 100)",
      range = { least = 0, most = PRIORITY_MAX } },
    { "--check COMMAND", "the leader's health check, run by /bin/sh; it passes if it exits with status 0" },
    check_options.INTERVAL, check_options.TIMEOUT,
    { "--check-start-period TIME", "until the first check has passed, ignore failures for TIME (default: 5m)",
      requires = "--check" },
    { "--fall N", "step down after N failed checks in a row (default: 3)", requires = "--check",
      range = { least = 1 } },
    started_file.OPTION, dialect.option("elect"),
  }),
  details = [[
elect /scheduler -- ./scheduler.sh
elect /scheduler --check 'test -e /run/scheduler/ready' -- ./scheduler.sh

Start this on every host. The leader runs COMMAND, and the others stand by. If the leader dies or
loses ZooKeeper, or `elections --appoint` names another, its COMMAND is terminated and a standby
takes over. The old leader becomes a candidate again.

If COMMAND exits on its own, zklua exits too. To rejoin, use systemd's Restart=always. Set
KillMode=mixed too, or a stop sends COMMAND two SIGTERMs: systemd's, and the one that zklua passes on.

Health checks: with --check, a leader that is alive but not working steps down. After --fall failed
checks in a row, COMMAND and its descendants get SIGTERM, and SIGKILL 5 s later. When they have all
exited, a standby takes over, and zklua exits with status 79.

Checks run only while this candidate leads, and get COMMAND's environment. The start period begins
with each term, and ends early when a check passes. Checks end at SIGTERM or SIGINT, and after
--appoint unless they were failing already. COMMAND then counts as unhealthy only if it has not
exited after 5 minutes, or after the start period if that is longer.

COMMAND is supervised as with `lock` (see `help lock`).

]] .. hold.status_help([[
70 if it is stopped by a signal while it terminates COMMAND for a loss of leadership;
79 if it has terminated COMMAND after failed health checks]]),
  status = hold.status,

  run = dialect.checked("elect", container.with_option(function(sh, args)
    local check, bad_check = check_options.read(args, FALL)
    local start_period, bad_period = check_options.seconds(args, "check_start_period", START_PERIOD, true)
    local problem = problem_of(args) or bad_check or bad_period
    if problem then
      return nil, "elect: " .. problem, "USAGE"
    elseif check then
      check.start_period = start_period
    end
    return campaign(sh, args, check)
  end)),
}
