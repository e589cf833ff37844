--- Reports what the server's own configuration reader makes of an installation (src/main/modules/installation.c).
local sorted_keys = require "zklua.base.sorted_keys"
local tls = require "zklua.cli.verbs.ensemble.preflight.tls"
local when = require "zklua.cli.display.when"

local M = {}

local OTHER_LAUNCHERS = { JAVA_OPTS = true, KAFKA_OPTS = true }

---@class zklua.preflight.Setting
---@field name string        "": a finding about the whole configuration
---@field value string|nil
---@field origin string|nil  nil: zoo.cfg
---@field line integer       0: a JVM flag
---@field outcome "applied"|"ignored"|"differs"|"refused"
---@field why string
---@field difference string|nil  how its effect differs from that in Apache ZooKeeper (cfg_differences.c, tls.lua)

---@class zklua.preflight.Config
---@field name string  of the zoo.cfg
---@field data string
---@field log string
---@field is_member boolean
---@field id string
---@field members { id: string, host: string, port: integer, observer: boolean }[]
---@field conf table<string, integer>  what the four-letter command `conf` would print
---@field allows_conf boolean
---@field request_size_max integer
---@field digest_hash_size integer
---@field ttl_nodes boolean
---@field ttl_353 boolean
---@field digests boolean
---@field trust_empty_snapshot boolean
---@field apache_passwords boolean
---@field skip_acl boolean
---@field has_digest boolean
---@field has_sasl boolean
---@field has_x509 boolean
---@field omits_admin boolean  Apache ZooKeeper starts its AdminServer, and zklua does not
---@field listeners table<string, string>  the address of each open port, by its key; "": every address
---@field exports_jvm boolean  Apache ZooKeeper's /metrics includes the metrics of the JVM
---@field data_file_mode integer  of new snapshots and transaction logs
---@field has_admin boolean    Apache ZooKeeper starts its AdminServer
---@field serves_snapshots boolean
---@field required_schemes string  of which a client needs one, separated by commas; "": none

--- A key store or JAAS file that was opened.
---@class zklua.preflight.Credential
---@field check "client-tls"|"quorum-tls"|"https"|"client-sasl"|"quorum-sasl"
---@field file string
---@field problem string|nil    why the server would not start
---@field handshake string|nil  why a member would reject this member's certificate
---@field is_untrusted boolean|nil
---@field is_wrong_host boolean|nil
---@field unusable_ciphers string|nil
---@field expires integer|nil
---@field is_expiring boolean|nil  a running server would report that date as near

---@class zklua.preflight.Installation
---@field error string|nil   why the flags or environment files could not be read
---@field name string        of the zoo.cfg; "": none was found
---@field warning string|nil  a command in an environment file failed
---@field sourced string[]   environment files
---@field properties table<string, string>  with secrets
---@field options { name: string, origin: string }[]  JVM options other than -D
---@field bin_directory string|nil  of Apache's scripts
---@field jmx_variables string[]  the names of those that are set
---@field settings zklua.preflight.Setting[]
---@field credentials zklua.preflight.Credential[]
---@field certificates zklua.preflight.Finding[]
---@field config zklua.preflight.Config|nil  nil: it names no dataDir
---@field starts boolean     the server accepts the configuration

---@param setting zklua.preflight.Setting
---@param installation zklua.preflight.Installation
---@return string|nil
local function place(setting, installation)
  if setting.line > 0 then
    return ("%s:%d"):format(setting.origin or installation.name, setting.line)
  end
  return setting.origin
end

---@param report zklua.preflight.Report
---@param credential zklua.preflight.Credential
local function check_credential(report, credential)
  local check, expires = credential.check, credential.expires
  if credential.problem then
    report:add("refused", check, credential.problem)
  elseif credential.handshake then
    report:add(credential.is_untrusted and "warning" or "unsafe", check,
      "a zklua member with these settings would reject this member: " .. credential.handshake,
      credential.is_wrong_host and "issue the certificate for the host of this member's server.N entry or for an "
        .. "address of that host, or write a name from the certificate in that entry"
        or "each certificate must be valid for clients and servers, and be trusted by the other members")
  elseif expires and credential.is_expiring then
    report:add("warning", check, ("the certificate in %s is valid until %s"):format(credential.file,
      when.exact(expires * 1000)), "renew it")
  else
    report:add("ok", check, credential.file .. " can be used")
  end
end

---@param setting zklua.preflight.Setting
---@return zklua.preflight.Outcome outcome
---@return string why
local function verdict(setting)
  if setting.difference and (setting.outcome == "applied" or setting.outcome == "ignored") then
    return "differs", setting.difference
  end
  return setting.outcome, setting.why
end

--- Returns the settings of the files by place. What such a line means to Apache ZooKeeper depends on the flags that it
--- runs with.
---@param running zklua.preflight.Installation|nil
---@return table<string, zklua.preflight.Setting>
local function running_lines(running)
  local lines = {}
  if not running then
    return lines
  end
  for _, setting in ipairs(running.settings) do
    if setting.name ~= "" and setting.line > 0 and setting.outcome ~= "refused" then
      lines[place(setting, running)] = setting
    end
  end
  return lines
end

--- Reports the flags that zklua drops and that only the running JVM has. process.lua compares those that zklua applies.
---@param report zklua.preflight.Report
---@param installation zklua.preflight.Installation
---@param running zklua.preflight.Installation|nil
local function check_running_flags(report, installation, running)
  local reported = {}
  for _, setting in ipairs(installation.settings) do
    reported[setting.name] = reported[setting.name] or setting.difference
  end
  for _, setting in ipairs(running and running.settings or {}) do
    if setting.line == 0 and setting.outcome == "ignored" and setting.difference and not reported[setting.name] then
      report:insert({ outcome = "differs", check = setting.name, setting = true, where = "the running JVM",
        what = setting.difference })
    end
  end
end

--- Reports how the JVM flags that zklua applies can reach it.
---@param report zklua.preflight.Report
---@param installation zklua.preflight.Installation
local function check_launcher(report, installation)
  local origins = {}
  for _, setting in ipairs(installation.settings) do
    if setting.name ~= "" and setting.line == 0 and setting.origin and setting.outcome ~= "ignored" then
      origins[setting.origin] = true
    end
  end
  for _, origin in ipairs(sorted_keys(origins)) do
    if OTHER_LAUNCHERS[origin] then
      report:add("unsafe", "start", ("some settings come from %s, which zkServer.sh does not read"):format(origin),
        ("move them to SERVER_JVMFLAGS in java.env; or start `zklua server $%s ZOO.CFG`, and add --accept start")
          :format(origin))
    else
      report:add("info", "start", ("some settings come from %s, which `zklua server ZOO.CFG` does not read")
        :format(origin), "start zklua's zkServer.sh with the same flags, or run `zklua server -Dname=value ZOO.CFG`")
    end
  end
end

---@param report zklua.preflight.Report
---@param installation zklua.preflight.Installation
---@param running zklua.preflight.Installation|nil  the same with the flags of the running JVM
function M.check(report, installation, running)
  tls.mark_differences(installation)
  if running then
    tls.mark_differences(running)
  end
  local lines = running_lines(running)
  for _, name in ipairs(installation.sourced) do
    report:add("ok", "environment", "read " .. name)
  end
  for _, setting in ipairs(installation.settings) do
    local is_named = setting.name ~= ""
    local outcome, why = verdict(
      is_named and setting.outcome ~= "refused" and lines[place(setting, installation)] or setting)
    report:insert({
      outcome = not is_named and outcome == "applied" and "info" or outcome,
      check = is_named and setting.name or "configuration", setting = is_named or nil,
      value = setting.value, where = place(setting, installation), what = why ~= "" and why or nil,
    })
  end
  check_running_flags(report, installation, running)
  for _, option in ipairs(installation.options) do
    report:insert({ outcome = "ignored", check = option.name, setting = true, where = option.origin,
      what = "an option of the JVM" })
  end
  for _, credential in ipairs(installation.credentials) do
    check_credential(report, credential)
  end
  for _, finding in ipairs(installation.certificates) do
    report:insert(finding)
  end
  if installation.warning then
    report:add("warning", "environment", installation.warning)
  end
  if installation.starts and installation.config and installation.config.omits_admin then
    report:add("warning", "admin", "Apache ZooKeeper starts its AdminServer on port 8080 by default; zklua does not",
      "if probes or monitoring use it, add admin.enableServer=true to zoo.cfg")
  end
  check_launcher(report, installation)
end

return M
