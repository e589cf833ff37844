local container = require "zklua.cli.verbs.hold.container"
local duration = require "zklua.cli.display.duration"
local hold = require "zklua.cli.verbs.hold.run"
local started_file = require "zklua.cli.verbs.hold.started_file"

local function show(sh, args)
  local client, message, code = hold.client(sh)
  if not client then
    return nil, message, code
  end
  local runs, why, reason = client:once(sh:path(args.path)):runs()
  if not runs then
    return nil, why, reason
  end
  for _, run in ipairs(runs) do
    sh:emit({ host = run.id:match("^[^/]*"), id = run.id, start = run.start, seconds = run.seconds,
      state = run.state, reason = run.reason })
  end
  return true
end

local run = hold.apart(function(sh, args, client, command)
  local every, problem
  if args.every then
    every, problem = duration.read(args.every)
    if not every then
      return nil, "once: " .. problem, "USAGE"
    end
  end
  local path, last = sh:path(args.path), nil
  local done, message, code = client:once(path,
    { every = every, tries = args.tries, id = hold.id(client, command), container = args.container,
      grace = false }, function(held) -- the supervisor has its own margins
      local result, trouble, status = hold.run(client, command, args.command,
        { held = held, kind = "once", path = path, started_file = args.started_file })
      last = { result, trouble, status }
      if not hold.is_done(result) then
        return nil, trouble or hold.describe(result)
      end
    end)
  if last and (done or not hold.is_done(last[1])) then
    return hold.finish_work(sh, command, last[1], last[2], last[3])
  elseif last then
    return hold.not_noted(message, code)
  elseif done == nil then
    return nil, message, code
  end
  return true
end)

return {
  summary = "run a command on only one of several hosts, once per period",
  writes = function(args)
    return not args.status
  end,
  arguments = { { "PATH", "the job's path; it need not exist" } },
  command = "COMMAND?",
  options = container.options("containers", {
    { "-e --every TIME", "the period, such as 20h or 45m (default: run only once, ever)" },
    { "-t --tries N", "the number of failed attempts allowed per period (default: 3)" },
    { "-s --status", "list the recent runs: host, start time, duration and result" },
    started_file.OPTION,
  }),
  details = [[
Put the same line in the crontab of ten hosts, and only one of them runs the job:

0 3 * * * ZKLUA_SERVER=zk1:2181,zk2:2181 zklua once /jobs/report --every 20h -- ./report.sh

The period starts when the last successful run started, by the server's clock. Because host clocks
differ, make it shorter than the interval between invocations: 20h for a daily job.

A run succeeds if COMMAND exits on its own with status 0. If it fails or is terminated, or its host
dies, the next host takes over. A host that finds the job already done exits silently with status 0.
After --tries failed attempts, no host runs the job until the period is over: `once` prints the
reason and exits with status 76.

once --status /jobs/report

The record of the runs is persistent, so PATH is not deleted, even with --container.

COMMAND is supervised as with `lock` (see `help lock`). Status 0 always means that the job is done:
if COMMAND is terminated by a signal to zklua and still exits with 0, zklua exits by that signal. If
COMMAND succeeds but that cannot be recorded, the status is 1, 69 or 70, and the job will run again.

]] .. hold.status_help("76 if all attempts of this period have failed"),
  status = hold.status,

  run = container.checked("once", function(sh, args)
    if args.status and args.started_file then
      return nil, "once: --started-file cannot be used with --status, which runs no command", "USAGE"
    elseif args.status then
      return show(sh, args)
    elseif not (args.command and args.command[1]) then
      return nil, "once: missing command; put it after --", "USAGE"
    end
    return run(sh, args)
  end),

  text = function(record)
    local ended = record.reason or record.state == "ok" and "exit status 0" or record.state
    return ("%s  %s  %8s  %s"):format(record.id, os.date("!%Y-%m-%dT%H:%M:%SZ", math.floor(record.start)),
      record.seconds and duration.write(record.seconds) or "-", ended)
  end,
}
