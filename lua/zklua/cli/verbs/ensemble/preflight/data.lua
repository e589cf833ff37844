--- Loads a data directory as a starting server would, and reports what in it needs a setting.
local backups = require "zklua.cli.verbs.ensemble.preflight.backups"
local core = require "zklua.core"
local file_modes = require "zklua.cli.verbs.ensemble.preflight.file_modes"
local files = require "zklua.cli.admin.doctor.files"
local load_directory = require "zklua.cli.shell.load_directory"
local plural = require("zklua.cli.verbs.ensemble.preflight.report").plural
local shell_word = require "zklua.cli.display.shell_word"
local uv = require "luv"

local M = {}

local TRIES = 3 -- while a server purges or replaces the files
local REQUEST_LIMIT = 32 * 2 ^ 20 -- the largest jute.maxbuffer that zklua applies
local OVERHEAD = 1024 -- bytes by which a request or a transaction exceeds its path and data
local TRUST_EMPTY = "if the data is from ZooKeeper 3.4, add snapshot.trust.empty=true to zoo.cfg"
local ALGORITHMS = { [28] = "SHA1", [44] = "SHA-256 or SHA3-256", [64] = "SHA-384 or SHA3-384",
  [88] = "SHA-512 or SHA3-512" } -- by the length of a hash in Base64

---@class zklua.preflight.Nodes
---@field count integer
---@field example string|nil  the path of one of them

---@class zklua.preflight.Scheme: zklua.preflight.Nodes
---@field name string
---@field hash_size integer  of `digest` ids, in Base64

---@class zklua.preflight.Survey
---@field zxid number
---@field nodes integer
---@field sessions integer
---@field ephemerals integer
---@field ttl zklua.preflight.Nodes
---@field ttl_353 zklua.preflight.Nodes
---@field large zklua.preflight.Nodes  the example is the largest node
---@field largest integer              its path and data, in bytes
---@field largest_write number         in the log since the last snapshot
---@field schemes zklua.preflight.Scheme[]
---@field root_acl { scheme: string, allows_snapshot: boolean }[]
---@field ascii_digests boolean
---@field is_empty boolean
---@field without_snapshot boolean
---@field warnings string              lines that a start would log

---@param nodes zklua.preflight.Nodes
---@param noun string
---@return string
local function describe(nodes, noun)
  return ("%s, such as %s"):format(plural(nodes.count, noun), nodes.example)
end

---@param report zklua.preflight.Report
---@param survey zklua.preflight.Survey
---@param config zklua.preflight.Config
local function check_ttl(report, survey, config)
  if survey.ttl.count > 0 and not config.ttl_nodes then
    report:add("unsafe", "ttl", ("the data has %s; they would never expire, and new ones would be rejected")
      :format(describe(survey.ttl, "TTL node")), "add extendedTypesEnabled=true to zoo.cfg")
  elseif survey.ttl.count > 0 then
    report:add("ok", "ttl", plural(survey.ttl.count, "TTL node") .. ", and extendedTypesEnabled is set")
  end
  if survey.ttl_353.count > 0 and not (config.ttl_nodes and config.ttl_353) then
    report:add("unsafe", "ttl", ("the data has %s, in the format of ZooKeeper 3.5.3; they would never expire")
      :format(describe(survey.ttl_353, "TTL node")),
      "add extendedTypesEnabled=true and emulate353TTLNodes=true to zoo.cfg")
  end
end

---@param report zklua.preflight.Report
---@param survey zklua.preflight.Survey
---@param config zklua.preflight.Config
local function check_sizes(report, survey, config)
  local limit = config.request_size_max
  local needed = math.max(survey.largest, survey.largest_write) + OVERHEAD
  local advice = needed > REQUEST_LIMIT and "split the data: zklua accepts requests of at most 32 MiB"
    or ("set the JVM flag -Djute.maxbuffer to the value that Apache ZooKeeper runs with, at least %.0f"):format(needed)
  if survey.large.count > 0 then
    report:add("unsafe", "large-nodes", ("the data has %s above jute.maxbuffer (%d bytes), so writes of that size "
      .. "would be rejected; the largest is %s with %d bytes"):format(plural(survey.large.count, "node"), limit,
      survey.large.example, survey.largest), advice)
  elseif survey.largest_write > limit + OVERHEAD then
    report:add("unsafe", "large-nodes", ("the transaction log has a recent write of %.0f bytes, above jute.maxbuffer "
      .. "(%d bytes), so such a write would be rejected"):format(survey.largest_write, limit), advice)
  end
end

--- Returns why no client could match ACL entries of this scheme, and the advice; or nothing.
---@param scheme zklua.preflight.Scheme
---@param config zklua.preflight.Config
---@return string|nil, string|nil
local function scheme_problem(scheme, config)
  if scheme.name == "sasl" then
    return not config.has_sasl and "SASL is not configured" or nil,
      "name the JAAS file with -Djava.security.auth.login.config=FILE"
  elseif scheme.name == "x509" then
    return not config.has_x509 and "no port asks for client certificates" or nil,
      "set secureClientPort and the ssl.* settings that Apache ZooKeeper runs with"
  elseif scheme.name == "digest" and not config.has_digest then
    return "the scheme is turned off", "remove DigestAuthenticationProvider.enabled=false, or change these ACLs"
  elseif scheme.name == "digest" then
    local algorithm = scheme.hash_size ~= config.digest_hash_size and ALGORITHMS[scheme.hash_size]
    return algorithm and ("its hash has the length of %s, which is not the configured algorithm"):format(algorithm)
      or nil, "set DigestAuthenticationProvider.digestAlg to the value that Apache ZooKeeper runs with"
  elseif scheme.name ~= "world" and scheme.name ~= "ip" then
    return "zklua has no provider for it", "change these ACLs to digest, sasl, x509 or ip before you migrate"
  end
end

---@param report zklua.preflight.Report
---@param survey zklua.preflight.Survey
---@param config zklua.preflight.Config
local function check_schemes(report, survey, config)
  for _, scheme in ipairs(survey.schemes) do
    local problem, advice = scheme_problem(scheme, config)
    if problem then
      report:add(config.skip_acl and "warning" or "unsafe", "acl-schemes",
        ("the ACL scheme '%s' is used by %s, but no client could match it: %s")
          :format(scheme.name, describe(scheme, "node"), problem), advice)
    end
  end
end

---@param report zklua.preflight.Report
---@param survey zklua.preflight.Survey
---@param config zklua.preflight.Config
local function check_sessions(report, survey, config)
  if config.is_member or config.apache_passwords then
    return
  end
  local advice = "add sessionPassword=apache to zoo.cfg; Apache ZooKeeper ignores that key"
  if survey.sessions > 0 then
    report:add("unsafe", "sessions", ("%s with %s would expire at the switch"):format(
      plural(survey.sessions, "session"), plural(survey.ephemerals, "ephemeral node")), advice)
  else
    report:add("info", "sessions", "no session is open now; any that is open at the switch would expire", advice)
  end
end

---@param report zklua.preflight.Report
---@param config zklua.preflight.Config
local function check_access(report, config)
  for _, top in ipairs({ config.data, config.log ~= config.data and config.log or nil }) do
    local directory = top .. "/version-2"
    local about = uv.fs_stat(directory)
    if about and not uv.fs_access(directory, "W") then
      report:add("warning", "permissions", ("this user cannot write to %s, and the server must"):format(directory),
        ("start zklua as the directory's owner (uid %d), on a writable file system"):format(about.uid))
    elseif about and about.uid ~= uv.getuid() then
      report:add("warning", "permissions", ("%s belongs to uid %d, but the files were opened as uid %d")
        :format(directory, about.uid, uv.getuid()), "run this check, and zklua, as the user of Apache ZooKeeper")
    end
  end
end

--- Returns a text that changes when a snapshot or log is created or deleted.
---@param config zklua.preflight.Config
---@return string
local function file_names(config)
  local directory, names = files.read(config.data, config.log), {}
  for _, list in ipairs(directory and { directory.data.snapshots, directory.log.logs } or {}) do
    for _, file in ipairs(list) do
      names[#names + 1] = file.name
    end
  end
  return table.concat(names, " ")
end

---@param sh zklua.Shell
---@param config zklua.preflight.Config
---@param verifies_digests boolean
---@param trusts_empty boolean|nil  load as with snapshot.trust.empty, even if that is not set
---@return zklua.preflight.Survey|nil, string|nil, string|nil
local function load(sh, config, verifies_digests, trusts_empty)
  local message, code
  for _ = 1, TRIES do
    local before = file_names(config)
    local server, survey
    server, message, code, survey = load_directory(sh, {
      data = config.data, log = config.log, dry_run = true, replay = true, survey = config.request_size_max,
      trust_empty = trusts_empty or config.trust_empty_snapshot, is_member = config.is_member,
      config_name = config.name,
    }, { ["digest.enabled"] = tostring(verifies_digests) })
    if server then
      return survey
    elseif code ~= "CORRUPT" and code ~= "FILE" or file_names(config) == before then
      break
    end
    collectgarbage() -- the tree that was loaded so far
  end
  return nil, message, code
end

--- Reports why a start would fail. Returns the survey if one setting would let it succeed.
---@param sh zklua.Shell
---@param report zklua.preflight.Report
---@param config zklua.preflight.Config
---@param message string
---@return zklua.preflight.Survey|nil
local function explain_failure(sh, report, config, message)
  collectgarbage()
  local survey = config.digests and load(sh, config, false) or nil
  if survey then
    report:add("refused", "digests", "the data does not match its digests, so the server would not start",
      ("if node names are not ASCII and the JVM's charset is not UTF-8, add digest.enabled=false to zoo.cfg; "
        .. "otherwise the data may be corrupt: stop the server and run `zklua server --check %s`")
        :format(shell_word(config.data)))
    return survey
  end
  collectgarbage()
  survey = message:find("snapshot.trust.empty", 1, true) and load(sh, config, config.digests, true) or nil
  if survey then
    report:add("refused", "data", ("%s has transaction logs but no snapshot, so the server would not start")
      :format(config.data), ("%s; otherwise a snapshot is missing: run `zklua server --check %s`")
        :format(TRUST_EMPTY, shell_word(config.name)))
    survey.without_snapshot, survey.warnings = false, "" -- reported here
  else
    report:add("refused", "data", (message:gsub("\n", "; ")))
  end
  return survey
end

---@param report zklua.preflight.Report
---@param survey zklua.preflight.Survey
---@param config zklua.preflight.Config
local function check_files(report, survey, config)
  if survey.without_snapshot then
    report:add(config.trust_empty_snapshot and "warning" or "unsafe", "snapshot",
      ("%s has transaction logs but no snapshot, and Apache ZooKeeper 3.5 or later always writes one")
        :format(config.data),
      "check dataDir; " .. (config.trust_empty_snapshot
        and "keep snapshot.trust.empty=true until the server has written a snapshot" or TRUST_EMPTY))
  else
    for line in survey.warnings:gmatch("[^\n]+") do
      report:add("warning", "snapshot", line, "a running server may be writing this file: run the check again")
    end
  end
  if survey.ascii_digests and config.is_member then
    report:add("warning", "charset", "Apache ZooKeeper computes its digests in ASCII, and some node names are not "
      .. "ASCII: under a zklua leader, Apache followers would report false digest mismatches",
      "add -Dfile.encoding=UTF-8 to the JVM flags of the Apache servers that stay")
  end
end

--- A symbolic link counts at both ends: a private /tmp lacks the link too.
---@param report zklua.preflight.Report
---@param directory string
local function check_place(report, directory)
  for _, path in ipairs({ directory, (uv.fs_realpath(directory)) }) do
    local tmp = (path .. "/"):match("^(/tmp)/") or (path .. "/"):match("^(/var/tmp)/")
    if tmp then
      report:add("warning", "temporary-directory", ("%s is in %s, which the system may clean; with PrivateTmp, "
        .. "as in zklua-server.service, the server refuses to start, because each stop erases all nodes")
        :format(directory, tmp),
        "after stopping Apache ZooKeeper, move the directory below /var/lib, and change zoo.cfg")
      return
    end
  end
end

--- Returns nil, message, CODE only if the wait was interrupted.
---@param sh zklua.Shell
---@param report zklua.preflight.Report
---@param config zklua.preflight.Config
---@return true|nil, string|nil, string|nil
function M.check(sh, report, config)
  check_place(report, config.data)
  if config.log ~= config.data then
    check_place(report, config.log)
  end
  local exists = files.exists(config.data .. "/version-2") or files.exists(config.log .. "/version-2")
  local survey, message, code
  if exists then
    survey, message, code = load(sh, config, config.digests)
  end
  if not exists or survey and survey.is_empty then
    report:add("unsafe", "data", ("%s has no snapshot and no transaction log, so zklua would start without data")
      :format(config.data), "check dataDir and dataLogDir, and that the disk is mounted")
    return true
  elseif not survey and code ~= "CORRUPT" and code ~= "FILE" then
    return nil, message, code
  elseif not survey then
    survey = explain_failure(sh, report, config, message or "")
  else
    report:add("ok", "data", ("%s loads: %s and %s at zxid %s"):format(config.data, plural(survey.nodes, "node"),
      plural(survey.sessions, "session"), core.format_zxid(survey.zxid)))
  end
  if survey then
    for _, check in ipairs({ check_files, check_ttl, check_sizes, check_schemes, check_sessions, backups.check }) do
      check(report, survey, config)
    end
  end
  check_access(report, config)
  file_modes.check(report, config)
  return true
end

return M
