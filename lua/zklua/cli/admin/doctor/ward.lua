--- Reads from servers what the checks look at, by four-letter words and without a session: all at a time, and each
--- twice, so that what goes on now is the difference. A run costs a server as much as three seconds of whoever asks
--- `mntr` once a second. Words whose answers grow with its clients are asked only where there are few of them, or for
--- a reason.
local answers = require "zklua.cli.admin.answers"
local certificates = require "zklua.cli.admin.certificates"
local each = require "zklua.task.each"
local ensemble_of = require "zklua.cli.admin.doctor.ensemble"
local limits = require "zklua.cli.admin.doctor.limits"
local reports = require "zklua.cli.admin.reports"
local rosters = require "zklua.cli.admin.roster"
local vitals = require "zklua.cli.admin.vitals"
local words = require "zklua.cli.admin.words"

local M = {}

---@class zklua.admin.Patient
---@field where string        "zk1:2181"
---@field problem string|nil  why it does not serve
---@field fault "down"|"hangs"|"no leader"|"full"|nil  the same in a word: not reached; takes connections and says
---  nothing; runs without a leader; lets no more connections in, from here at least
---@field is_connected true|nil  it is "down" from here, but the leader reports that all members are connected
---@field member table|nil    its entry in the current member list, if that is known
---@field refused string[]    words that its zoo.cfg does not let in
---@field failure string|nil  why a word that it allows was not answered in full
---@field conflict string|nil how it contradicts the other servers: see admin/conflicts.lua
---@field warning string|nil  why it does not vote although it serves, and what to do
---@field disk string|nil     "slow", "stalled" or "hung" at the last look: see admin/disks.lua
---@field disk_reason string|nil
---@field blocks_writes true|nil
---@field has_slow_disk boolean  for `needs`, as is
---@field has_stall boolean
---@field mode string|nil     as `srvr` has it, or "silent" if it refuses that; nil: it does not serve
---@field version string|false|nil  "3.9.4"; false: it is zklua or ClickHouse Keeper
---@field lacks_counters true|nil  its `mntr` has none of the metrics that ZooKeeper 3.6 added
---@field alive number|nil    connections
---@field behind integer|nil  transactions that the leader had before, and it has not
---@field mntr table<string, number>|nil
---@field later table<string, number>|nil  the same, some seconds after
---@field seconds number      between the two
---@field conf table|nil       see reports.lua
---@field members table[]|nil  what `conf` says of its ensemble, see admin/member_list.lua
---@field list_version number|nil  of `members`
---@field process table<string, string>|nil  its zoo.cfg and flags, if it runs on this host: see admin/zoo_cfg.lua
---@field cons table[]|nil
---@field expires number|false|nil  when its certificate does, seconds since 1970; false: it speaks no TLS.
---  One that is "down" and has it does run, and the two do not trust each other
---@field is_expiring boolean|nil  that time is near
---@field expiring zklua.admin.TlsDate[]|false  see reports.lua

-- What a word says now; nil where it says nothing.
local function ask(runtime, patient, word)
  local text, message, code = words.ask(runtime, patient.where, word, vitals.PATIENCE)
  message = text and answers.defect(patient.where, word, text) or message
  if code == "NOAUTH" then
    patient.refused[#patient.refused + 1] = word
  else
    patient.failure = patient.failure or message
  end
  return not message and text or nil
end

local function note_disk(patient, record)
  patient.disk, patient.disk_reason, patient.blocks_writes = record.disk, record.disk_reason, record.blocks_writes
  patient.has_slow_disk, patient.has_stall = record.disk == "slow", record.disk == "stalled" or record.disk == "hung"
end

-- Returns the near TLS dates, or false if the server is not known to check any.
local function near_dates(seen)
  local mntr = seen.mntr or {}
  local has_dates = mntr.tls_client_port_certificate_expires or mntr.tls_quorum_certificate_expires
    or mntr.tls_admin_certificate_expires
  return seen.srvr and seen.srvr.expiring or has_dates and {} or false
end

local function admit(runtime, record, seen)
  local patient = { where = record.server, refused = {}, member = seen.member, expiring = near_dates(seen) }
  note_disk(patient, record)
  if seen.is_full then
    patient.problem, patient.fault = "closes connections immediately", "full"
    return patient
  elseif record.mode == "unknown" then
    patient.fault = "unknown"
    return patient
  elseif record.mode == "silent" then
    patient.mode, patient.refused, patient.alive = "silent", { "srvr" }, math.huge
    return patient
  elseif not seen.srvr then
    patient.problem = vitals.raw_reason(record)
    patient.is_connected = record.mode == "unreachable" or nil
    patient.fault = patient.is_connected and "down" or record.mode
    return patient
  end
  patient.mode, patient.alive = record.mode, seen.srvr.connections or 0
  patient.conflict, patient.failure, patient.warning = record.conflict, seen.failure, record.warning
  patient.version = not seen.srvr.zklua and not seen.srvr.keeper and seen.srvr.version
  patient.lacks_counters = seen.srvr.keeper or reports.is_before_3_6(seen.srvr.version) or nil
  if seen.refused then
    patient.refused[1] = "mntr"
  elseif not seen.failure then
    patient.mntr = seen.mntr
  end
  local text = ask(runtime, patient, "conf")
  if text then
    local reported = rosters.note_conf({ record = record }, text)
    patient.conf, patient.members, patient.list_version = reports.conf(text), reported.members, reported.list_version
  end
  return patient
end

-- Why the list of connections is worth its price.
local function wants_connections(patient)
  local most = patient.conf and patient.conf.maxClientCnxns or 0
  return patient.alive <= limits.CONNECTIONS_LISTED or most > 0 and patient.alive >= most * limits.PART_USED
end

local function look_again(runtime, patient, seen)
  if patient.mode and seen then
    local record = seen.record
    patient.behind, patient.later = record.behind, patient.mntr and next(seen.mntr) and seen.mntr
    patient.conflict, patient.failure = patient.conflict or record.conflict, patient.failure or seen.failure
    if seen.srvr then -- otherwise its disk may be why it has stopped serving
      note_disk(patient, record)
      patient.expiring = near_dates(seen)
    end
    local text = wants_connections(patient) and ask(runtime, patient, "cons")
    patient.cons = text and reports.cons(text) or nil
  end
end

-- Leaves out the servers whose address may be wrong: they count as not asked.
local function without_unknown(patients)
  local known = {}
  for _, patient in ipairs(patients) do
    known[#known + 1] = patient.fault ~= "unknown" and patient or nil
  end
  return known
end

--- Looks at servers. `meanwhile(patients)` runs between the two looks; whatever time it leaves is waited for.
---@param endpoints string[]  as connect_string.parse writes them
---@param meanwhile fun(patients: zklua.admin.Patient[])|nil
---@return zklua.admin.Patient[]|nil patients  one for each member
---@return zklua.admin.Look|string|nil  the first look, or a message
---@return string|nil code
function M.visit(runtime, endpoints, meanwhile)
  local first, message, code = vitals.look(runtime, endpoints)
  if not first then
    return nil, message, code
  end
  local began, patients, counted = runtime:now(), nil, {}
  for _, seen in ipairs(first.seen) do
    counted[#counted + 1] = seen.record.member ~= false and not seen.record.alias_of and seen or nil
  end
  patients, message, code = each(runtime, counted, function(seen)
    local patient = admit(runtime, seen.record, seen)
    patient.expires, patient.is_expiring = certificates.of_server(runtime, patient.where, patient.conf)
    return patient
  end)
  if not patients then
    return nil, message, code
  elseif not ensemble_of(patients).first then
    return without_unknown(patients), first -- nobody serves, and whoever asks should not wait
  elseif meanwhile then
    meanwhile(without_unknown(patients))
  end
  runtime:sleep(math.max(0, began + limits.WINDOW - runtime:now()))
  local second
  second, message, code = vitals.look(runtime, endpoints, first)
  if not second then
    return nil, message, code
  end
  local seconds, ok = runtime:now() - began, nil
  ok, message, code = each(runtime, patients, function(patient)
    patient.seconds = seconds
    look_again(runtime, patient, second.by_server[patient.where])
  end)
  return ok and without_unknown(patients), ok and first or message, code
end

return M
