local doctor_report = require "zklua.cli.admin.doctor.report"
local files = require "zklua.cli.admin.doctor.files"
local limits = require "zklua.cli.admin.doctor.limits"
local reword_reasons = require "zklua.cli.admin.reword_reasons"
local rounds = require "zklua.cli.verbs.ensemble.doctor.rounds"
local visible = require "zklua.cli.display.visible"

local COLOURS = { now = "problem", soon = "ephemeral", note = "strong", fine = "number", unseen = "quiet" }
local LABELS = { now = "critical", soon = "warning", note = "info", fine = "ok", unseen = "not run" }
local INDENT = #"critical  "

-- A word that names a place on this machine, and no servers.
local function is_place(word)
  return word ~= nil and not word:find("^local:") and (word:find("^[/.~]") ~= nil or files.exists(word))
end

-- Words in lines of a width, all but the first behind an indent.
local function wrap(text, width)
  local lines, line = {}, nil
  for word in text:gmatch("%S+") do
    if line and visible.width(line) + 1 + visible.width(word) > width then
      lines[#lines + 1], line = line, word
    else
      line = line and line .. " " .. word or word
    end
  end
  lines[#lines + 1] = line
  return table.concat(lines, "\n" .. (" "):rep(INDENT))
end

-- For people what holds in several places is one finding; programs are given each.
local function emit(sh, finding)
  local where = finding.where
  if not sh.json then
    local more = #where - limits.NAMED
    where = { more > 0 and ("%s and %d more"):format(table.concat(where, ", ", 1, limits.NAMED), more)
      or where[1] and table.concat(where, ", ") }
  end
  for i = 1, math.max(1, #where) do
    sh:emit({ check = finding.check, severity = finding.severity, where = where[i],
      what = sh.json and finding.what or reword_reasons(finding.what), advice = finding.advice })
  end
end

local function emit_all(sh, severity, checks)
  for _, check in ipairs(checks) do
    sh:emit({ check = check.name, severity = severity, what = check.fine })
  end
end

-- What is well, in a line; and where there is more to see.
local function sum_up(sh, report, elsewhere)
  local fine, unseen = report:rest()
  local text = report:findings()[1] and "%d checks passed" or "No problems found: %d checks passed"
  if unseen[1] then
    text = text .. ", %d could not run"
  end
  sh:write((text .. " (-v lists them)\n"):format(#fine, #unseen))
  if elsewhere then
    sh:write("Disks were not checked: " .. elsewhere .. "\n")
  end
end

return {
  summary = "run health checks and suggest how to fix each problem",
  arguments = { { "WHERE?", "a data directory, or servers as for -s, but not a name from rc.lua "
    .. "(default: the current servers)",
    overridden_by = { "--data" } } },
  options = {
    { "--data DIR", "check this data directory; the same as giving it as WHERE" },
    { "-q --quick", "do not scan the nodes; open a session only if `conf` is disabled" },
    { "-v --verbose", "also list the checks that passed or could not run" },
    { "--skip CHECKS", "skip these checks: a comma-separated list of the names that -v shows" },
  },
  details = [[
doctor                              check the servers, their nodes, and their disks on this host
doctor zk1:2181,zk2:2181,zk3:2181   check other servers
doctor >report || cat report        in a crontab: send mail only when there is a problem

`doctor /var/lib/zookeeper` checks a data directory, whether or not its server is running. You can
also give the path of a zoo.cfg.

Severities: findings are sorted by severity. Critical needs action now, warning needs action soon,
and info needs none. With --json the severities are "now", "soon" and "note"; -v adds "fine" for a
check that passed, and "unseen" for one that could not run.

Incomplete checks: a server that fails to answer a command, or nodes that cannot be read for lack of
a session, cause a warning. A check that is prevented by a whitelist, an ACL or the limit below is
reported as info.

The checks "sequences" and "wraparound" report a sequence counter or a version as info from 50% of
its range, and as a warning from 75%. A sequence counter is critical from 99%. A version stays a
warning while it is negative.

`doctor` modifies nothing. It samples each server twice, two seconds apart, and reads the stats of
the first 100,000 nodes, for at most 10 seconds.

Data directories: if WHERE is a directory, `doctor` also loads its data into memory, as a starting
server would (the check "start"). It skips that if the newest snapshot and the later logs exceed
200 MB. Of the other transaction logs and snapshots it reads only the first and last bytes; use
`zklua server --check DIR` on a stopped server to read them in full.

The exit status is 1 if any finding is critical or a warning, and 3 if no server is reachable.]],

  run = function(sh, args)
    local skipped = {}
    for name in (args.skip or ""):gmatch("[^,%s]+") do
      skipped[name] = true
      if not rounds.has_check(name) then
        return nil, ("doctor: invalid --skip %q: no check has that name; -v lists the names"):format(name), "USAGE"
      end
    end
    local report = doctor_report.new(skipped)
    local ok, message, code
    if args.data or is_place(args.where) then
      ok, message, code = rounds.directory(sh, report, args.data or args.where)
    else
      ok, message, code = rounds.servers(sh, report, args.where, args.quick)
    end
    if not ok then
      return nil, message, code
    end
    for _, finding in ipairs(report:findings()) do
      emit(sh, finding)
    end
    if args.verbose then
      local fine, unseen = report:rest()
      emit_all(sh, "fine", fine)
      emit_all(sh, "unseen", unseen)
    elseif not sh.json then
      sum_up(sh, report, message)
    end
    return not report:is_sick() or nil, "", "SICK"
  end,

  text = function(record, args, sh)
    local width = sh.screen.tty and sh.screen:size() - INDENT or math.huge
    local what = (record.where and record.where .. ": " or "") .. record.what
    if args.verbose then
      what = ("%s (%s)"):format(what, record.check)
    end
    local label = LABELS[record.severity]
    local name = label .. (" "):rep(INDENT - #label)
    local text = sh.screen:paint(COLOURS[record.severity], name) .. wrap(what, width)
    return record.advice and text .. "\n" .. (" "):rep(INDENT) .. wrap("→ " .. record.advice, width) or text
  end,
}
