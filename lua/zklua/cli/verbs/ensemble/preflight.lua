local connect_string = require "zklua.session.connect_string"
local data = require "zklua.cli.verbs.ensemble.preflight.data"
local ipv6 = require "zklua.cli.verbs.ensemble.preflight.ipv6"
local monitoring = require "zklua.cli.verbs.ensemble.preflight.monitoring"
local processes = require "zklua.cli.verbs.ensemble.preflight.process"
local repeated = require "zklua.cli.shell.repeated"
local reports = require "zklua.cli.verbs.ensemble.preflight.report"
local server_process = require "zklua.cli.admin.server_process"
local servers = require "zklua.cli.verbs.ensemble.preflight.servers"
local settings = require "zklua.cli.verbs.ensemble.preflight.settings"
local uv = require "luv"
local visible = require "zklua.cli.display.visible"

local COLOURS = { applied = "number", ok = "number", ignored = "quiet", info = "strong", warning = "ephemeral",
  accepted = "ephemeral" }
local INDENT = #"accepted  "

local SEPARATORS = { ["--jvm-flags"] = " ", ["--accept"] = ",", ["--env-file"] = "\n" }

--- Returns the directory `conf` beside a missing zoo.cfg if the file is there, as in Debian and in Apache's archive.
---@param name string
---@return string|nil
local function conf_directory(name)
  local parent = not uv.fs_stat(name) and name:match("^(.*)/zoo%.cfg$")
  return parent and uv.fs_stat(parent .. "/conf/zoo.cfg") and parent .. "/conf" or nil
end

---@param args table
---@return zklua.preflight.Installation
local function read_installation(args)
  -- An environment file may change the working directory.
  local path = args.config and (args.config:find("^/") and args.config or uv.cwd() .. "/" .. args.config)
  path = path and path:gsub("/%.%f[/%z]", "")
  local about = path and uv.fs_stat(path)
  local query = { environment_file = args.env_file,
    flags = { { text = args.jvm_flags or "", origin = "--jvm-flags" } } }
  if about and about.type == "directory" then
    query.directory = path:gsub("(.)/+$", "%1")
  elseif path then
    query.directory, query.name = path:match("^(.+)/") or "/", path
  end
  return require("zklua.installation").read(query)
end

--- Returns whether servers were named with -s or `connect`. Other defaults may belong to another ensemble.
---@param sh zklua.Shell
---@return boolean
local function names_servers(sh)
  if not (sh.runtime.servers or sh.root._client) then
    return false
  end
  local endpoints = sh:endpoints()
  return not endpoints or connect_string.kind(endpoints[1]) == "tcp"
end

---@param sh zklua.Shell
---@param report zklua.preflight.Report
---@param installation zklua.preflight.Installation
---@return true|nil, string|nil, string|nil
local function check(sh, report, installation)
  if installation.error then
    report:add("refused", "environment", installation.error)
    return true
  elseif installation.name == "" then
    return nil, "preflight: name the zoo.cfg of the Apache ZooKeeper server, or its directory", "USAGE"
  end
  local meant = conf_directory(installation.name)
  if meant then
    report:add("refused", "configuration", installation.name .. " does not exist", "name the directory " .. meant)
    return true
  end
  local process, config = processes.find(installation.name), installation.config
  local running = process and require("zklua.installation").read({
    name = installation.name, process_directory = process.directory, flags = server_process.flags(process, true),
  })
  settings.check(report, installation, running)
  monitoring.check(report, installation, running)
  ipv6.check(report, installation)
  if process and running then
    processes.compare(report, process, installation, running)
  else
    report:add("info", "running-flags", "no Apache ZooKeeper process with this zoo.cfg is visible on this host, so "
      .. "only the JVM flags listed here were checked")
  end
  if not config then
    return true
  end
  local ok, message, code = data.check(sh, report, config)
  if not ok then
    return nil, message, code
  elseif not names_servers(sh) then
    report:add("info", "health", "the running servers were not checked", "list all of them with zklua -s SERVERS")
  elseif installation.starts then
    return servers.check(sh, report, config)
  else
    report:add("info", "health", "the running servers were not checked, because the configuration is refused")
  end
  return true
end

---@param counts table<string, integer>
---@return string
local function summary(counts)
  local parts = {}
  for _, outcome in ipairs(reports.OUTCOMES) do
    parts[#parts + 1] = counts[outcome] > 0 and ("%d %s"):format(counts[outcome], outcome) or nil
  end
  return table.concat(parts, ", ")
end

return {
  summary = "check whether zklua can replace an Apache ZooKeeper server; changes nothing",
  arguments = { { "CONFIG?", "the server's zoo.cfg, or the directory that contains it (default: $ZOOCFGDIR)" } },
  options = {
    { "--jvm-flags FLAGS", 'more JVM flags, as in --jvm-flags "-Dzookeeper.snapCount=5000 -Xmx1g"' },
    { "--env-file FILE", "also source this shell file, such as /etc/default/zookeeper" },
    { "--accept NAMES", "accept these `differs` and `unsafe` findings: a comma-separated list of their names" },
  },
  details = [[
Run it on each host, as the user of Apache ZooKeeper: `zklua -s zk1,zk2,zk3 preflight /etc/zookeeper`.
It takes no lock, writes no file and opens no session, so Apache ZooKeeper can keep running.

It reads zoo.cfg and the JVM flags as zkServer.sh does, and so runs zookeeper-env.sh and java.env in
a shell. It opens the key stores and the JAAS file, and loads all data into memory. It compares the
flags with those of the running JVM. With -s, it also checks the version, health and settings of
each listed server.

A setting is `applied` if it means the same as in Apache ZooKeeper, and `ignored` if it has no effect
there or only tunes Java. It `differs` if zklua limits, widens or drops its value.
`refused` means that zklua would not start, and `unsafe` that it would start but could harm clients or
the ensemble. `ok`, `info` and `warning` do not prevent the switch. --accept turns a `differs` or
`unsafe` finding into `accepted`.

A finding is named after its setting, or after one of the following checks.

Configuration checks: `configuration`, `environment` and `start` cover zoo.cfg, the environment
files, and whether their flags reach zklua. `running-flags` compares those flags with the running
JVM. `ipv6` finds ports that would open or close on IPv6.

Security checks: `client-tls`, `quorum-tls`, `https`, `client-sasl` and `quorum-sasl` open the key
stores and the JAAS file. `client-certificates`, `quorum-certificates` and `https-certificates` find
certificates that OpenSSL and Java treat differently.

Data checks: `data`, `snapshot`, `digests`, `charset` and `permissions` load the data; an empty
directory is unsafe. `ttl`, `large-nodes` and `acl-schemes` check that the settings allow the stored
nodes, and `sessions` that a standalone server's sessions survive. `temporary-directory` warns that
the data is in /tmp or /var/tmp.

Backup and monitoring checks: `file-mode`, `jmx`, `java-agent`, `jvm-metrics`, `admin` and
`http-backup` warn that backups or monitoring may stop working.

Server checks: with -s, `health`, `quorum`, `version` and `running-settings` check the servers. The
last needs the four-letter command `conf`.

The exit status is 0 if the switch is safe, and 1 if a finding is `differs`, `unsafe` or `refused`.
With --json the last object has the keys `safe` and `counts`.]],

  ---@param words string[]
  ---@return string[]
  words = function(words)
    return repeated.join(words, SEPARATORS)
  end,

  ---@param sh zklua.Shell
  ---@param args table
  ---@return true|nil, string|nil, string|nil
  run = function(sh, args)
    if args.env_file and args.env_file:find("\n") then
      return nil, "preflight: give --env-file only once; that file can source others", "USAGE"
    end
    local report, directory = reports.new(args.accept), uv.cwd()
    local ok, message, code = check(sh, report, read_installation(args))
    uv.chdir(directory or ".")
    if not ok then
      return nil, message, code
    end
    report:add_unused_accepts()
    local findings, counts = report:sorted()
    for _, finding in ipairs(findings) do
      sh:emit(finding)
    end
    local safe = counts.differs + counts.unsafe + counts.refused == 0
    sh:emit({ safe = safe, counts = counts }, ("%s: %s"):format(safe and "Safe to switch" or "Not safe to switch",
      summary(counts)))
    return safe or nil, "", "UNSAFE"
  end,

  ---@param record zklua.preflight.Finding
  ---@param sh zklua.Shell
  ---@return string
  text = function(record, _, sh)
    local subject = record.check .. (record.value and "=" .. record.value or "")
      .. (record.where and " (" .. record.where .. ")" or "")
    local label = record.outcome .. (" "):rep(INDENT - #record.outcome)
    return sh.screen:paint(COLOURS[record.outcome] or "problem", label)
      .. visible.line(subject .. (record.what and ": " .. record.what or ""))
      .. (record.advice and "\n" .. (" "):rep(INDENT) .. "→ " .. visible.line(record.advice) or "")
  end,
}
