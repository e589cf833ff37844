--- Generates a zoo.cfg and its companion files from a seed: a working configuration with a few unusual values.
---
--- The server is standalone, or the only voter that counts, so that it serves without other processes.
local random = require("interop.differential.random")

local generator = {}

-- Deliberate differences; docs/reference/compatibility.md lists them. `field` of `conf` differs, or zklua refuses.
local KNOWN = {
  access = { name = "an invalid boolean that would turn off authentication is refused" },
  min_timeout = { name = "minSessionTimeout=0 or less is not reported as written", field = "minSessionTimeout" },
  member = { name = "a negative server id or quorum port 0 is refused" },
  weight = { name = "the weight of a server that does not exist is not reported", field = "weight.9" },
  init_limit = { name = "a negative initLimit means the default", field = "initLimit" },
  sync_limit = { name = "a negative syncLimit means the default", field = "syncLimit" },
}

local function number(r, value)
  local text = tostring(value)
  return r:weighted({
    30, text, 6, "+" .. text, 6, "0" .. text, 3, "000000" .. text, 3, ("0x%x"):format(value), 1, ("#%X"):format(value),
    2, text .. " # comment", 1, '"' .. text .. '"', 2, "", 1, text .. ".0", 1, text .. "L", 1, "1_000",
    1, "2147483648", 1, "99999999999999999999", 1, "${VALUE}", 2, ("\\u003%s%s"):format(text:sub(1, 1), text:sub(2)),
    2, text:sub(1, 1) .. "\\\n    " .. text:sub(2),
  })
end

-- Also zero and negative numbers.
local function signed(r, value)
  return r:chance(35) and r:pick({ "0", "-1", "-5", "-0", "-2147483648" }) or number(r, value)
end

-- For a key that Apache does not refuse, so that odd values can be frequent.
local function lenient(r, value)
  return r:chance(50) and r:pick({ "", "0x400", "#400", "-0x10", "0x", "1k", "ten", "0100", "08", "1 2" })
    or signed(r, value)
end

local function boolean(r, odd)
  return r:chance(odd) and r:pick({ "yes", "no", "1", "0", "on", "", "true # comment", '"true"', "tru" })
    or r:pick({ "true", "false", "TRUE", "False" })
end

local function is_boolean(text)
  return text:lower() == "true" or text:lower() == "false"
end

local function path(r, case, name)
  local base = r:chance(30) and case.name or case.dir
  return base .. "/" .. r:weighted({
    3, name, 1, name .. "/", 1, "./" .. name, 1, "/" .. name .. "//", 1, "a/b/" .. name, 1, name .. " # comment",
    1, '"' .. name .. '"', 1, "my\\ " .. name, 1, "C:\\zk\\" .. name, 1, "~/$HOME/" .. name, 2, name .. "-caf\195\169",
    1, name .. "-caf\233", 1, name .. "-caf\\u00e9", 1, name .. "-\\u6570\230\141\174",
  })
end

local function set(case, key, value)
  case.settings[#case.settings + 1] = { key, value }
end

local function replace(case, key, value)
  for _, setting in ipairs(case.settings) do
    if setting[1] == key then
      setting[2] = value
      return
    end
  end
  set(case, key, value)
end

local function any_of(keys, make)
  return function(r, case)
    replace(case, r:pick(keys), make(r, case))
  end
end

local function limit(key, known)
  return function(r, case)
    local value = signed(r, 20)
    case.known[known] = value:find("^%-[1-9]") and true
    replace(case, key, value)
  end
end

-- Weight, change, weight, change ...
local CHANGES = {
  3, any_of({ "tickTime" }, function(r) return r:chance(10) and r:pick({ "0", "-1" }) or number(r, 1500) end),
  3, any_of({ "maxClientCnxns", "clientPortListenBacklog" }, function(r) return signed(r, 100) end),
  2, any_of({ "maxSessionTimeout" }, function(r) return signed(r, r:pick({ 100, 90000 })) end),
  2, function(r, case)
    local value = signed(r, r:pick({ 100, 90000 }))
    case.known[KNOWN.min_timeout] = (tonumber(value) or 1) <= 0
    replace(case, "minSessionTimeout", value)
  end,
  1, limit("initLimit", KNOWN.init_limit),
  1, limit("syncLimit", KNOWN.sync_limit),
  2, any_of({ "clientPort" }, function(r, case) return number(r, case.ports[1]) end),
  1, any_of({ "clientPortAddress" }, function(r) return r:pick({ "localhost", "" }) end),
  1, any_of({ "observerMasterPort" }, function(r) return r:pick({ "0", "-1", "-2181", "" }) end),
  1, any_of({ "electionAlg" }, function(r) return number(r, r:pick({ 3, 3, 0 })) end),
  1, any_of({ "peerType" }, function(r) return r:pick({ "participant", "Observer", "PARTICIPANT", "", "voter" }) end),
  3, any_of({ "autopurge.purgeInterval", "autopurge.snapRetainCount" }, function(r) return signed(r, 12) end),
  8, any_of({ "snapCount", "preAllocSize", "snapSizeLimitInKb", "txnLogSizeLimitInKb", "globalOutstandingLimit",
    "maxCnxns", "fsync.warningthresholdms", "jute.maxbuffer", "jute.maxbuffer.extrasize", "admin.serverPort",
    "admin.idleTimeout", "znode.container.checkIntervalMs", "znode.container.maxPerMinute",
    "znode.container.maxNeverUsedIntervalMs", "netty.server.outstandingHandshake.limit", "metricsProvider.httpPort",
  }, function(r) return lenient(r, 4096) end),
  2, any_of({ "localSessionsEnabled", "localSessionsUpgradingEnabled", "syncEnabled", "reconfigEnabled" },
    function(r) return boolean(r, 25) end),
  6, any_of({ "extendedTypesEnabled", "emulate353TTLNodes", "enforceQuota", "digest.enabled", "snapshot.trust.empty",
    "closeSessionTxn.enabled", "readonlymode.enabled", "audit.enable", "kerberos.removeHostFromPrincipal", "skipACL",
    "forceSync", "metricsProvider.exportJvmInfo", "ssl.hostnameVerification",
  }, function(r) return boolean(r, 70) end),
  1, any_of({ "admin.forceHttps", "admin.portUnification" }, function(r) return r:pick({ "false", "no", "0", "" }) end),
  1, function(r, case)
    local value = r:pick({ "false", "FALSE", "yes", "true # comment" })
    case.known[KNOWN.access] = not is_boolean(value)
    replace(case, "sessionRequireClientSASLAuth", value)
  end,
  3, any_of({ "ssl.keyStore.location", "ssl.keyStore.password", "ssl.trustStore.location", "ssl.trustStore.password",
    "ssl.quorum.keyStore.passwordPath", "ssl.clientAuth", "ssl.ciphersuites", "sasl.serverconfig", "superUser",
    "DigestAuthenticationProvider.superDigest", "X509AuthenticationProvider.superUser", "admin.serverAddress",
    "enforce.auth.schemes", "metricsProvider.httpHost", "admin.commandURL", "snapshot.compression.method",
  }, function() return "" end),
  1, any_of({ "ssl.protocol" }, function(r) return r:pick({ "TLS", "TLSv1.2", "tlsv1.3", "" }) end),
  2, any_of({ "4lw.commands.whitelist" }, function(r)
    return r:pick({ "*", "stat , conf,", "ruok,,*", "", "ruok", "CONF", '"*"', "* # all", "conf, nope", "ruok conf" })
  end),
  3, any_of({ "dataLogDir" }, function(r, case) return path(r, case, "logs") end),
  3, function(r, case)
    if not case.members then
      replace(case, "dataDir", path(r, case, "data"))
    end
  end,
  1, any_of({ "datadir.autocreate", "db.autocreate" }, function(r) return boolean(r, 50) end),
  1, any_of({ "version" }, function(r) return r:pick({ "0", "100000000", "A", "+1", "0x1", "", "3.9" }) end),
  2, function(r, case) -- leftovers of an ensemble
    if not case.members then
      local own = ("localhost:%d:%d"):format(case.ports[2], case.ports[3])
      local key = r:pick({ "server.1", "server.0", "server.-1", "server.1" })
      local line = r:pick({ own, own .. ":participant", own .. ";127.0.0.1:" .. case.ports[1], "localhost:0:1" })
      case.known[KNOWN.member] = case.known[KNOWN.member] or key == "server.-1" or line == "localhost:0:1"
      replace(case, key, line)
      case.files["data/myid"] = r:pick({ "1\n", "2\n", "", false }) or nil
    end
  end,
  3, function(r, case)
    table.insert(case.overridden, { r:pick(case.settings)[1], r:pick({ "7", "", "nonsense", "false" }) })
  end,
}

local function server_line(r, case)
  local function port(value)
    return r:weighted({ 20, "", 1, "+", 1, "00" }) .. value
  end
  local client = r:weighted({ 12, "", 6, ";127.0.0.1:" .. port(case.ports[1]), 1, ";localhost:" .. case.ports[1],
    2, ";", 1, ";;", 1, ";[127.0.0.1]:" .. case.ports[1], 1, ";127.0.0.1:" .. case.ports[1] .. ";", 1, " # comment" })
  local line = ("%s:%s:%s%s%s"):format(r:weighted({ 10, "127.0.0.1", 3, "localhost", 1, "[127.0.0.1]", 1, "" }),
    port(case.ports[2]), port(case.ports[3]),
    r:weighted({ 16, "", 6, ":participant", 2, ":PARTICIPANT", 2, ": participant", 2, ":", 1, "::", 1, "|",
      1, ":voter" }), client)
  return r:chance(3) and '"' .. line .. '"' or line
end

local function add_members(r, case)
  local id = r:pick({ "1", "1", "2", "0", "255", "1000" })
  local members = { { "server." .. r:weighted({ 10, "", 1, "0", 1, "+" }) .. id, server_line(r, case) } }
  local other = ("127.0.0.1:%d:%d"):format(case.ports[4], case.ports[5])
  local kind = r:weighted({ 5, "alone", 3, "observer", 2, "groups" })
  if r:chance(10) then
    table.insert(members, 1, { members[1][1], r:pick({ other, "nonsense" }) })
  end
  if kind ~= "alone" then
    members[#members + 1] = { "server.7", other .. r:pick({ ":observer", ":Observer", ":observer;2181" }) }
  end
  if kind == "observer" and r:chance(25) then
    members[#members + 1] = { "server.8", other .. ":observer" }
  elseif kind == "groups" then
    members[#members + 1] = { "group.1", r:pick({ "", "", "+", "0" }) .. id .. r:pick({ "", "", ":", "::", ",7" }) }
    members[#members + 1] = { "weight." .. r:pick({ id, id, "9" }), number(r, 2) }
    case.known[KNOWN.weight] = true
  end
  case.members = members
  case.files["data/myid"] = r:weighted({ 12, "%s\n", 3, "%s", 2, "%s\r\n", 2, "%s\n# comment\n", 1, "%s\n5\n",
    1, "%s\r5", 1, "+%s\n", 1, "0%s\n", 1, ("0"):rep(40) .. "%s\n", 1, " %s \n", 1, "\n%s\n", 1, "",
    1, "%s # comment\n", 1, "9%s\n" }):format(id)
  set(case, "initLimit", "10")
  set(case, "syncLimit", "5")
  set(case, "standaloneEnabled", r:weighted({ 10, "false", 2, "FALSE", 1, "true" }))
end

local function render(r, settings)
  local lines, line_end = {}, r:weighted({ 8, "\n", 1, "\r\n", 1, "\r" })
  for _, setting in ipairs(settings) do
    lines[#lines + 1] = r:weighted({ 20, "", 1, "  ", 1, "\n", 1, "# comment \\\n", 1, "! caf\233\n" }) .. setting[1]
      .. r:weighted({ 20, "=", 2, " = ", 1, ":", 1, " ", 1, "\t:\t" }) .. setting[2]
      .. r:weighted({ 40, "", 1, " ", 1, "\t" })
  end
  return ((table.concat(lines, "\n") .. r:pick({ "\n", "" })):gsub("\n", line_end))
end

local function append(list, more)
  for _, item in ipairs(more) do
    list[#list + 1] = item
  end
  return list
end

--- Returns `files` (name below `dir` to content) and `known` (the set of deliberate differences that may show).
---@param seed integer
---@param root string  the working directory of both servers
---@param ports integer[]  five; the first is the client port
function generator.case(seed, root, ports)
  local r, name = random.new(seed), ("%d"):format(seed)
  local case = { seed = seed, name = name, dir = root .. "/" .. name, ports = ports, files = {}, known = {},
    settings = {}, overridden = {} }
  set(case, "dataDir", case.dir .. "/data")
  set(case, "clientPort", tostring(ports[1]))
  set(case, "clientPortAddress", "127.0.0.1")
  set(case, "admin.enableServer", "false")
  set(case, "4lw.commands.whitelist", "conf")
  if r:chance(40) then
    add_members(r, case)
  end
  for _ = 1, 1 + r:below(4) do
    r:weighted(CHANGES)(r, case)
  end
  if case.members and r:chance(30) then
    local file = r:pick({ "zoo.cfg.dynamic", "zoo.cfg.dynamic.100000000" })
    case.files[file] = render(r, case.members)
    set(case, "dynamicConfigFile", r:pick({ case.dir, name }) .. "/" .. file)
  else
    append(case.settings, case.members or {})
  end
  case.files["zoo.cfg"] = render(r, append(case.overridden, case.settings))
  return case
end

return generator
