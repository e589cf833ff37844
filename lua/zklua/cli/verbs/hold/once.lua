local check_options = require "zklua.cli.verbs.hold.once.options"
local container = require "zklua.cli.verbs.hold.container"
local duration = require "zklua.cli.display.duration"
local hold = require "zklua.cli.verbs.hold.run"
local listings = require "zklua.cli.verbs.hold.once.listings"
local scrape = require "zklua.cli.verbs.held.scrape"
local started_file = require "zklua.cli.verbs.hold.started_file"
local turn = require "zklua.cli.verbs.hold.turn"

local LISTINGS = { "--status", "--list" } -- they run no command

local run = hold.apart(function(sh, args, client, command)
  local wait, problem = turn.wait(args)
  local every
  if args.every and not problem then
    every, problem = duration.read(args.every)
  end
  if problem then
    return nil, "once: " .. problem, "USAGE"
  end
  local path, last = sh:path(args.path), nil
  local done, message, code = client:once(path,
    { every = every, tries = args.tries, id = hold.id(client, command), container = args.container,
      backoff = args.backoff, max_backoff = args.max_backoff, timeout = args.timeout, force = args.force,
      grace = false }) -- the supervisor has its own margins
    :run(wait, function(held)
      local result, trouble, status = hold.run(client, command, args.command,
        { held = held, kind = "once", path = path, started_file = args.started_file, timeout = args.timeout })
      last = { result, trouble, status }
      if not hold.is_done(result) then
        return nil, trouble or hold.describe(result)
      end
    end)
  if last and last[1] and last[1].is_late then
    return hold.finish(sh, command, nil, ("%s; the command of %s was stopped"):format(message, path), hold.TIMED_OUT)
  elseif last and (done or not hold.is_done(last[1])) then
    return hold.finish_work(sh, command, last[1], last[2], last[3])
  elseif last then
    return hold.not_noted(message, code)
  elseif done == nil then
    return turn.fail(sh, args, message, code)
  end
  return true
end)

return {
  summary = "run a command on only one of several hosts, once per period",
  writes = function(args)
    return not (args.status or args.list)
  end,
  arguments = { { "PATH?", "the job's path; optional with --list" } },
  command = "COMMAND?",
  command_only = { "without --status and --list", function(args)
    return not (args.status or args.list)
  end },
  options = container.options("containers", turn.wait_options({
    { "-e --every TIME", "the period, such as 1d for a nightly job (default: run only once, ever)",
      overridden_by = LISTINGS },
    { "-t --tries N", "failed attempts allowed per period (default: 3)", overridden_by = LISTINGS, range = hold.TRIES },
    { "--backoff TIME", "wait TIME after a failed attempt, doubled for each further failure",
      overridden_by = LISTINGS },
    { "--max-backoff TIME", "the longest such delay (default: 1h, or --backoff if longer)",
      overridden_by = LISTINGS, requires = "--backoff" },
    { "--timeout TIME", "fail a run after TIME: SIGTERM, and SIGKILL 5 s later",
      overridden_by = LISTINGS },
    { "--force", "run even if the job is done, exhausted or in its backoff", overridden_by = LISTINGS },
    { "-s --status", "list the job's recent runs" },
    { "--list", "list the jobs at or below PATH", overridden_by = { "--status" } },
    scrape.option("--list"),
    { started_file.OPTION[1], started_file.OPTION[2], overridden_by = LISTINGS },
  }), LISTINGS),
  details = [[
Of all hosts with this crontab line, one runs the job:

0 3 * * * ZKLUA_SERVER=zk1:2181,zk2:2181 zklua once /jobs/report --every 1d -- ./report.sh

Set --every to the crontab's interval. A host that finds the job done exits silently with status 0.

The period starts when the last successful run started, by the server's clock. It also ends when no
call has come for 70% of it, or in its last 5% when none has come for 30%. So a nightly job runs each night
despite jitter, summer time or a late retry, and frequent calls keep the full period. To run it by
hand, use --force. See `help c:once` for the details.

Each invocation makes at most one attempt. If COMMAND fails or is terminated, even with status 0, or its
host dies, the next host takes over.

Waiting: by default, a call waits for another run and for the backoff. So that calls do not pile up
behind a run that hangs, it gives up with an error if 3 calls of its host are waiting already, the
first for a minute or a period; or 20 of any hosts, for a period. -w TIME replaces that limit,
and --force has none. Choose a TIME below the cron interval, and above 0, because even the check of a
finished job takes the lock. If the backoff ends after TIME, the call gives up at once.

Unlike flock's, --timeout limits the run and not the wait.

once --status /jobs/report
once --list

]] .. scrape.DETAILS .. [[


PATH is never deleted, even with --container.

COMMAND is supervised as in `help lock`. Except with -E 0, status 0 always means that the job is done:
if COMMAND exits with 0 after zklua gets SIGTERM or SIGINT, zklua exits by that signal. If a success
cannot be recorded, the status is 1, 69 or 70, and the job may run again.

]] .. hold.status_help([[
70 if the session expired or the lock may have been lost, so COMMAND was terminated or not started;
75 if the call gives up waiting for another run, another host's check of a finished job, or the
backoff (-E sets another status, and --quiet hides the message);
76 if all attempts of this period have failed, which --quiet does not hide;
124 if COMMAND exceeded --timeout]]),
  status = hold.status,

  run = container.with_option(function(sh, args)
    local problem = check_options(args)
    if problem then
      return nil, "once: " .. problem, "USAGE"
    elseif args.prometheus then
      return scrape.run(sh, "once", { args.path }, listings.list)
    elseif args.list then
      return listings.list(sh, args)
    elseif args.status then
      return listings.status(sh, args)
    end
    return run(sh, args)
  end),

  text = function(record)
    return ("%s  %s  %8s  %s"):format(record.id, listings.describe(record))
  end,
}
