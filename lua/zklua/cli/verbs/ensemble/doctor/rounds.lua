--- The rounds of `doctor`: servers, their nodes, and directories are read, each by the file that knows how, and a
--- report looks at them.
local advice = require "zklua.cli.shell.advice"
local certificates = require "zklua.cli.admin.certificates"
local coverage_checks = require "zklua.cli.admin.doctor.coverage_checks"
local directories = require "zklua.cli.admin.directory"
local directory_checks = require "zklua.cli.admin.doctor.directory_checks"
local ensemble_checks = require "zklua.cli.admin.doctor.ensemble_checks"
local ensemble_of = require "zklua.cli.admin.doctor.ensemble"
local inspect_directory = require "zklua.cli.verbs.ensemble.doctor.inspect_directory"
local limits = require "zklua.cli.admin.doctor.limits"
local look_through = require "zklua.cli.verbs.ensemble.doctor.look_through"
local member_lists = require "zklua.cli.admin.member_list"
local membership = require "zklua.cli.admin.membership"
local node_checks = require "zklua.cli.admin.doctor.node_checks"
local reports = require "zklua.cli.admin.reports"
local server_checks = require "zklua.cli.admin.doctor.server_checks"
local servers = require "zklua.cli.admin.servers"
local ward = require "zklua.cli.admin.doctor.ward"
local words = require "zklua.cli.admin.words"
local zoo_cfg = require "zklua.cli.admin.zoo_cfg"
local vitals = require "zklua.cli.admin.vitals"

local M = {}

local CONNECT = 5 -- seconds for a session: a server that answers otherwise has no more time to get

-- The shell, or one whose servers are others.
local function shell_of(sh, addresses)
  if not addresses then
    return sh
  end
  local options = { servers = addresses, auth = sh:identities() }
  local other = setmetatable({ _client = false, _connect = options }, { __index = sh })
  other.root = other
  return other
end

-- A client for the server that leads, or for another that serves: the clock of that one is in the nodes, it knows
-- all sessions, and nobody waits here for one that hangs. With it the times between which it was made.
local function connect(sh, ensemble)
  local client, message, from = nil, nil, os.time()
  local in_time, late = sh.runtime:timeout(CONNECT, function()
    client, message = sh:connect((ensemble.leader or ensemble.first).where, { auth = sh:identities() })
  end)
  return client, message or not in_time and late or nil, from, os.time()
end

-- Takes our own connection out of what servers list. They note when each was made, and of ours we know it: between
-- these times. So clocks are compared.
local function leave_out_ours(patients, client, from, to)
  local id = client:session().id
  for _, patient in ipairs(patients) do
    for i, connection in ipairs(patient.cons or {}) do
      if connection.session == id then
        table.remove(patient.cons, i)
        local since = (connection.since or from * 1000) / 1000
        patient.clock = since < from and since - from or since > to and since - to or 0
        break
      end
    end
  end
end

-- Why nobody is reached; nil: somebody is.
local function unreachable(ensemble, advice_to_connect)
  local names = {}
  for i, server in ipairs(ensemble.servers) do
    names[i] = server.where
  end
  if ensemble.silent < #names then
    return nil
  end
  local first = ensemble.servers[1]
  if not first then
    return "NOTCONNECTED: no member of the ensemble responds at its listed address; list the members with -s"
  end
  return ("NOTCONNECTED: %s: %s%s%s"):format(table.concat(names, ", "), first.problem, advice_to_connect,
    first.expires and ""
      or "; to check for a full disk, run `zklua doctor DIR` on the server's host, where DIR is its dataDir")
end

local function look_at_nodes(sh, report, client, ensemble)
  local found, message = look_through.nodes(sh, client, ensemble.leader or ensemble.first)
  if found then
    report:look(node_checks, found)
  end
  report:look(coverage_checks, found or { failure = advice(message) })
end

-- A directory as directories.find gives it: true, or nil, message, CODE. If the user named it, a start is tried, and
-- its server is asked for its certificate, which it has not shown yet.
local function look_at_files(sh, report, place, is_named, version)
  local directory, message, code = inspect_directory(sh, place, is_named and not report.skipped.start, version)
  if directory then
    directory.expires, directory.expiring = false, false
    if is_named == true then
      directory.expires, directory.is_expiring = certificates.of_directory(sh.runtime, directory)
      directory.expiring = certificates.expiring(sh.runtime, directory)
    end
    report:look(directory_checks, directory)
  end
  return directory and true, message, code
end

-- The shell as directory.lua wants it: for one server, and with a line that can be typed elsewhere.
local function shell_for(sh, endpoint, ...)
  return setmetatable({
    words = { "doctor", ... },
    endpoints = function()
      return { endpoint }
    end,
  }, { __index = sh })
end

-- Directories of servers that do not name them, and run on this machine: whether there are any. `known` are those
-- that were looked at, for machines of an ensemble have the same port.
local function look_at_served(sh, report, ports, known)
  local found = false
  for _, config in ipairs(zoo_cfg.running()) do
    local patient = ports[zoo_cfg.client_port(config) or false]
    if patient and not known[config.dataDir] then
      local place = { data = config.dataDir, log = config.dataLogDir or config.dataDir }
      found = look_at_files(sh, report, place, nil, patient.version) or found
    end
  end
  return found
end

-- The directories of servers on this machine. Of others what to type where, or nil.
local function look_at_disks(sh, report, patients)
  local elsewhere, ports, known = nil, {}, {}
  for _, patient in ipairs(patients) do
    if patient.conf then
      local place, message = directories.find(shell_for(sh, patient.where))
      local ok = place and look_at_files(sh, report, place, nil, patient.version)
      known[ok and place.data or ""] = true
      elsewhere = elsewhere or not ok and message or nil
    elseif patient.fault ~= "down" and not patient.where:find("^memory:") then -- a full disk can be why it fails
      ports[patient.where:match(":(%d+)$") or ""] = patient
    end
  end
  if next(ports) and not look_at_served(sh, report, ports, known) then
    elsewhere = "run `zklua doctor DIR` on each server's host, where DIR is its dataDir"
  end
  return elsewhere
end

-- Completes a directory that is the dataDir or dataLogDir of a running server from that server's zoo.cfg. Returns the
-- version of that server if it is Apache ZooKeeper and answers.
local function complete_from_process(sh, place)
  local config = zoo_cfg.running_on(place.data)
  if not config then
    return nil
  elseif not place.config and config.dataLogDir then
    place.data, place.log = config.dataDir, config.dataLogDir
  end
  local endpoint = config.runs_java and zoo_cfg.client_endpoint(config)
  return endpoint and reports.srvr(words.ask(sh.runtime, endpoint, "srvr", limits.WINDOW) or "").version
end

--- Looks at a directory on this machine, or at that of a zoo.cfg: true, or nil, message, CODE.
---@param sh zklua.Shell
---@param report table  see zklua.cli.admin.doctor.report
---@param name string
function M.directory(sh, report, name)
  local place, message, code = directories.find(shell_for(sh, nil, "--data", name), name)
  if not place then
    return nil, message, code
  end
  return look_at_files(sh, report, place, true, complete_from_process(sh, place))
end

--- Looks at servers, at their nodes, and at the disks of those on this machine: true, or nil, message, CODE. A
--- second result says where other disks are to be seen.
---@param sh zklua.Shell
---@param report table  see zklua.cli.admin.doctor.report
---@param named string|nil  servers as -s takes them; default: those of the shell
---@param is_quick boolean|nil  there is no session, and nodes are left out
function M.servers(sh, report, named, is_quick)
  local there = shell_of(sh, named)
  local endpoints, message, code = servers.find(there, is_quick and "sparing" or nil)
  local client, problem, from, to, patients, members
  if endpoints then
    patients, message, code = ward.visit(sh.runtime, endpoints, function(seen)
      local ensemble = ensemble_of(seen)
      if ensemble.first and not is_quick and ensemble.together and not ensemble.is_led then
        problem = "NOMAJORITY: a session needs a quorum"
      elseif ensemble.first and not is_quick then
        client, problem, from, to = connect(sh, ensemble)
        members = client and member_lists.parse_with_groups(client:config() or "")
      end
    end)
  end
  if there ~= sh and there._client then -- who refuses `conf` was asked in a session
    there._client:close()
  end
  if not patients then
    return nil, message, code or "NOTCONNECTED"
  end
  local look = message
  local current = look.endpoints.members or {}
  local ensemble = ensemble_of(patients, current[1] and current or members)
  message = unreachable(ensemble, vitals.connection_advice(look.records, sh))
  if message then
    return nil, message, "NOTCONNECTED"
  elseif client then
    leave_out_ours(patients, client, from, to)
  end
  ensemble.uncounted = current[1] and membership.uncounted(look.records)
  for _, patient in ipairs(patients) do
    patient.process = patient.where:find(":%d+$") and directories.process_of(sh.runtime, patient.where) or nil
  end
  report:look(ensemble_checks, ensemble)
  for _, patient in ipairs(patients) do
    if patient.mode then
      report:look(server_checks, patient)
    end
  end
  if problem then
    report:look(coverage_checks, { failure = advice(problem) })
  elseif client then
    look_at_nodes(sh, report, client, ensemble)
  end
  if client then
    client:close()
  end
  return true, look_at_disks(sh, report, patients)
end

--- Whether a check has this name.
---@param name string
---@return boolean
function M.has_check(name)
  for _, checks in ipairs({ coverage_checks, directory_checks, ensemble_checks, node_checks, server_checks }) do
    for _, check in ipairs(checks) do
      if check.name == name then
        return true
      end
    end
  end
  return false
end

return M
