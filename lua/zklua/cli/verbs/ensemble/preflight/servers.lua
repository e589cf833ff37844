--- Asks the running servers for their versions and health, and compares their settings with the files.
local member_lists = require "zklua.cli.admin.member_list"
local membership = require "zklua.cli.admin.membership"
local plural = require("zklua.cli.verbs.ensemble.preflight.report").plural
local reports = require "zklua.cli.admin.reports"
local servers = require "zklua.cli.admin.servers"
local sorted_keys = require "zklua.base.sorted_keys"
local uv = require "luv"
local versions = require "zklua.cli.admin.doctor.versions"
local vitals = require "zklua.cli.admin.vitals"
local words = require "zklua.cli.admin.words"
local zoo_cfg = require "zklua.cli.admin.zoo_cfg"

local M = {}

local RESTART = "correct the files, or restart that server with them, before you migrate"
local SHARED = { tickTime = true, initLimit = true, syncLimit = true } -- the same on all members

---@param report zklua.preflight.Report
---@param record zklua.admin.Vitals
---@param config zklua.preflight.Config
local function check_version(report, record, config)
  local major, minor = (record.version or ""):match("^(%d+)%.(%d+)")
  local loss = versions.loss(record.version or "")
  if record.zklua then
    return
  elseif record.keeper then
    report:add("unsafe", "version", "this is ClickHouse Keeper, whose files and quorum protocol zklua does not read",
      "copy the nodes with `zklua mirror`", record.server)
  elseif config.is_member and (not major or tonumber(major) * 100 + tonumber(minor) < 308) then
    report:add("unsafe", "version", ("mixed ensembles with ZooKeeper %s are not tested"):format(record.version or "?"),
      "upgrade to 3.8 or later first, or stop all servers and switch them together", record.server)
  elseif config.is_member and loss then
    report:add("warning", "version", ("ZooKeeper %s can lose writes when %s (%s)"):format(record.version, loss.what,
      loss.issue), ("replace the leader last, or upgrade to %s first"):format(loss.fixed), record.server)
  end
end

---@param report zklua.preflight.Report
---@param record zklua.admin.Vitals
---@param config zklua.preflight.Config
local function check_health(report, record, config)
  if record.problem then
    report:add("unsafe", "health", ("%s: %s"):format(record.mode, vitals.reason(record)),
      "every server must serve before you stop one; run `zklua doctor` with the same -s", record.server)
    return
  end
  report:add("ok", "health", ("%s, %s"):format(record.mode,
    record.zklua and "zklua " .. record.zklua or "version " .. (record.version or "unknown")), nil, record.server)
  for _, fault in ipairs(vitals.faults(record)) do
    report:add("unsafe", "health", fault, "run `zklua doctor` with the same -s", record.server)
  end
  if (record.mode == "standalone") == config.is_member then
    report:add("unsafe", "running-settings", ("its mode is %s, but the files describe %s"):format(record.mode,
      config.is_member and "an ensemble member" or "a standalone server"), RESTART, record.server)
  end
  check_version(report, record, config)
end

---@param report zklua.preflight.Report
---@param look zklua.admin.Look
---@param answers zklua.admin.Answer[]  to `conf`, whose id shows a server that is listed under two names
---@param config zklua.preflight.Config
local function check_voters(report, look, answers, config)
  local voters, serving, counted = 0, 0, {}
  for _, member in ipairs(config.members) do
    voters = voters + (member.observer and 0 or 1)
  end
  for i, record in ipairs(look.records) do
    local id = reports.conf(answers[i].text or "").serverId or record.server
    if (record.mode == "leader" or record.mode == "follower") and not counted[id] then
      serving, counted[id] = serving + 1, true
    end
  end
  if serving < voters then
    report:add("unsafe", "quorum", ("only %d of %s answered as leader or follower"):format(serving,
      plural(voters, "voter")), "start the others, and list all of them with -s")
  elseif voters < 3 then
    report:add("warning", "quorum", ("an ensemble of %s does not serve while one is replaced")
      :format(plural(voters, "voter")))
  end
end

---@param path string
---@return string
local function real(path)
  return uv.fs_realpath(path) or (path:gsub("/+", "/"))
end

--- Old releases print the two directories under each other's name.
---@param conf table<string, number|string>
---@param config zklua.preflight.Config
---@return boolean
local function has_same_directories(conf, config)
  local data, log = real(config.data .. "/version-2"), real(config.log .. "/version-2")
  local first, second = real(tostring(conf.dataDir)), real(tostring(conf.dataLogDir))
  return first == data and second == log or first == log and second == data
end

--- Returns the id of a member whose entry differs between the server and the files, or nil.
---@param running table[]  as member_list.parse returns them
---@param config zklua.preflight.Config
---@return string|nil
local function differing_member(running, config)
  local unmatched = {}
  for _, member in ipairs(config.members) do
    unmatched[member.id] = member
  end
  for _, member in ipairs(running) do
    local own = unmatched[member.id]
    if not own or own.port ~= tonumber(member.port) or own.observer ~= member.observer
      or not member.host:find("^%[") and member_lists.is_same_host(own.host, member.host) == false then
      return member.id
    end
    unmatched[member.id] = nil
  end
  return running[1] and sorted_keys(unmatched)[1]
end

--- Compares one server's answer to `conf` with the files. Returns whether it is the server of these files.
---@param report zklua.preflight.Report
---@param answer zklua.admin.Answer
---@param config zklua.preflight.Config
---@param is_zklua boolean
---@return boolean
local function compare(report, answer, config, is_zklua)
  local conf, differences = reports.conf(answer.text or ""), {}
  local is_own = not config.is_member or ("%.0f"):format(conf.serverId or -1) == config.id
  for _, key in ipairs(sorted_keys(config.conf)) do
    if conf[key] and conf[key] ~= config.conf[key] and (is_own or SHARED[key]) then
      differences[#differences + 1] = ("%s=%.0f, but the files give %d"):format(key, conf[key], config.conf[key])
    end
  end
  if is_own and conf.dataDir and not has_same_directories(conf, config) then
    differences[#differences + 1] = ("its data in %s and %s, but the files give %s and %s"):format(conf.dataDir,
      conf.dataLogDir, config.data, config.log)
  end
  if is_own and not is_zklua and not config.allows_conf then
    differences[#differences + 1] = "`conf` in 4lw.commands.whitelist, but the files do not allow that command"
  end
  local id = config.is_member and differing_member(member_lists.parse(answer.text), config)
  if id then
    differences[#differences + 1] = ("another entry server.%s than the files"):format(id)
  end
  for _, difference in ipairs(differences) do
    report:add("unsafe", "running-settings", "it runs with " .. difference, RESTART, answer.endpoint)
  end
  if is_own and not differences[1] then
    report:add("ok", "running-settings", "its answer to `conf` matches the files", nil, answer.endpoint)
  end
  return is_own
end

--- Returns the server.N entries of the files.
---@param config zklua.preflight.Config
---@return string
local function member_lines(config)
  local settings, lines = zoo_cfg.read(config.name) or {}, {}
  for _, key in ipairs(sorted_keys(settings)) do
    lines[#lines + 1] = key:find("^server%.%d+$") and key .. "=" .. settings[key] or nil
  end
  return table.concat(lines, "\n")
end

--- Returns the records of the members, each once, and their endpoints. A member whose address may be wrong is left to
--- check_voters.
---@param report zklua.preflight.Report
---@param records zklua.admin.Vitals[]
---@param is_from_files boolean  no server has reported the member list
---@return zklua.admin.Vitals[], string[]
local function select_members(report, records, is_from_files)
  local selected, endpoints = {}, {}
  for _, record in ipairs(membership.uncounted(records)) do
    report:add("info", "health", record.alias_of and "the same server as " .. record.alias_of
      or "not a member" .. (is_from_files and ", according to the server.N entries of the files" or ""),
      "take this address out of the connect strings", record.server)
  end
  for _, record in ipairs(membership.counted(records)) do
    if record.mode ~= "unknown" then
      selected[#selected + 1], endpoints[#endpoints + 1] = record, record.server
    end
  end
  return selected, endpoints
end

--- Returns nil, message, CODE if the servers are not valid or the wait was interrupted.
---@param sh zklua.Shell
---@param report zklua.preflight.Report
---@param config zklua.preflight.Config
---@return true|nil, string|nil, string|nil
function M.check(sh, report, config)
  local endpoints, message, code = servers.find(sh, "never") -- a session is a write to the transaction log
  if not endpoints then
    return nil, message, code
  end
  local roster, is_from_files = endpoints.roster, false
  if roster and not roster.members[1] and config.is_member then
    roster:take(member_lines(config))
    is_from_files = true
  end
  local look, answers
  look, message, code = vitals.look(sh.runtime, endpoints)
  if look then
    look.records, endpoints = select_members(report, look.records, is_from_files)
    answers, message, code = servers.ask(sh.runtime, endpoints, "conf")
  end
  if not (look and answers) then
    return nil, message, code
  end
  local has_own, has_all = false, true
  for i, record in ipairs(look.records) do
    check_health(report, record, config)
    has_all = has_all and answers[i].text ~= nil
    has_own = answers[i].text and compare(report, answers[i], config, record.zklua ~= nil) or has_own
  end
  if config.is_member then
    check_voters(report, look, answers, config)
  end
  if not has_own and has_all then
    report:add("unsafe", "running-settings", ("none of these servers has the id %s of the file myid"):format(config.id),
      "list the server of this installation with -s")
  elseif not has_own then
    report:add("warning", "running-settings", "this server did not answer `conf`, so its ports, directories and member "
      .. "list were not compared with the files", "enable `conf` in zoo.cfg, with " .. words.WHITELIST)
  end
  return true
end

return M
