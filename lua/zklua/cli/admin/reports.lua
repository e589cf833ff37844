--- What the answers to four-letter words say, as tables. They are Apache's texts, or those of `zklua server`,
--- which has two more. Servers of any version may answer: what a line of theirs lacks is nil, and lines that
--- nobody knows are passed over.
local M = {}

local function lines(text)
  return text:gmatch("[^\r\n]+")
end

-- A number as a server can have it; nil for what is none, whatever it says.
local function number_of(text)
  local number = tonumber(text)
  return number and number > -2 ^ 63 and number < 2 ^ 63 and number or nil
end

-- A session id as the client writes it. ClickHouse Keeper pads it with zeros.
local function session_id(text)
  return text and "0x" .. (text:match("[1-9a-fA-F]%x*", 3) or "0")
end

-- Any server may answer, with millions of blanks in a line: no pattern here has two ways to read them (`.-%s*$`),
-- for that takes for ever.
--
-- KEY, separator, value: a table of them. All are numbers but those that `texts` names; others are left out.
local function pairs_of(text, pattern, texts)
  local values = {}
  for line in lines(text) do
    local key, value = line:match(pattern)
    if key then
      values[key] = texts[key] and value or number_of(value)
    end
  end
  return values
end

---@class zklua.admin.Server
---@field version string|nil     "3.8.0"
---@field zklua string|nil       "2.0.0", where it is a server of ours; `version` is what it is compatible with
---@field keeper true|nil       it is ClickHouse Keeper, and `version` is ClickHouse's
---@field mode string|nil        "leader", "follower", "observer", "standalone", "read-only"
---@field zxid number|nil
---@field connections number|nil
---@field received number|nil    requests since the start, or since `srst`
---@field nodes number|nil
---@field warning string|nil     of a zklua member whose member list is outdated
---@field disk string|nil        of a zklua server with a bad disk: "slow", "stalled" or "hung"
---@field disk_reason string|nil
---@field expiring zklua.admin.TlsDate[]|nil  of a zklua server: the near dates at which TLS stops working

---@alias zklua.admin.TlsDate { port: string, part: string, expires: integer }

--- Whether a server's version is known and is 3.0 to 3.4.
---@param version string|nil  as in `srvr`
---@return boolean
function M.is_before_3_5(version)
  return version ~= nil and version:find("^3%.[0-4]%.") ~= nil
end

--- Whether a server's version is known and is 3.0 to 3.5.
---@param version string|nil  as in `srvr`
---@return boolean
function M.is_before_3_6(version)
  return version ~= nil and version:find("^3%.[0-5]%.") ~= nil
end

--- `srvr`, and `stat`.
---@return zklua.admin.Server
function M.srvr(text)
  local values = pairs_of(text, "^(%a[%a ]*): *(.*)", { Mode = true })
  local keeper = text:match("^ClickHouse Keeper version: v?([%d.]+%d)")
  local disk, disk_reason = text:match("\nDisk: (%l+): ([^%c]+)")
  local expiring
  for port, part, expires in text:gmatch("\nExpiring: tls_([%l_]+)_(%l+)_expires (%d+)") do
    expiring = expiring or {}
    expiring[#expiring + 1] = #expires <= 11 and { port = port, part = part, expires = tonumber(expires) } or nil
  end
  return {
    version = keeper or text:match("^Zookeeper version: ([%d.]+%d)"), keeper = keeper and true,
    zklua = text:match("^[^\n,]*%-zklua%-([%d.]+%d)"),
    mode = text:find("\nREAD-ONLY mode", 1, true) and "read-only" or values.Mode,
    zxid = (values.Zxid or -1) >= 0 and values.Zxid or nil, -- it is -1 before the first
    connections = values.Connections, received = values.Received, nodes = values["Node count"],
    warning = text:match("\nWarning: ([^%c]+)"), disk = disk, disk_reason = disk_reason, expiring = expiring,
  }
end

--- `mntr`, without "zk_" before its keys.
---@return table<string, number|string>
function M.mntr(text)
  return pairs_of(text, "^zk_(%S+)%s+(.*)", { version = true, server_state = true, peer_state = true })
end

--- `conf`: as in zoo.cfg, with directories in full. For the list of servers see member_list.lua.
---@return table<string, number|string>
function M.conf(text)
  return pairs_of(text, "^([%w._]+)=(.*)$", { dataDir = true, dataLogDir = true })
end

---@class zklua.admin.Connection
---@field address string      "10.0.0.7", or "local" of a Unix socket
---@field port integer|nil
---@field session string|nil  "0x..."; nil: it has none
---@field received number     packets, since it was made or since `crst`
---@field operation string|nil  the last one, as Apache writes them: "GETD"
---@field since number|nil      when it was made: milliseconds since 1970
---@field timeout number|nil    of its session, milliseconds
---@field latency_ms number|nil  of the last request

local function connection_of(line)
  local address, rest = line:match("^%s*/?(%S-)%[%x+%](%(.*)")
  if not address then
    address, rest = line:match("^ ([^%s(]+)(%(recved=.*)") -- ClickHouse Keeper
  end
  if not address then
    return nil
  end
  local host, port = address:match("^%[?(.-)%]?:(%d+)$")
  if port == "0" then -- of a Unix socket
    host, port = "local", nil
  end
  local function number(name)
    return tonumber(rest:match("[(,]" .. name .. "=(%-?%d+)"))
  end
  return {
    address = host or address, port = tonumber(port), session = session_id(rest:match(",sid=(0x%x+)")),
    received = number("recved") or 0, operation = rest:match(",lop=(%w+)"), since = number("est"),
    timeout = number("to"), latency_ms = number("llat"),
  }
end

--- `cons`.
---@return zklua.admin.Connection[]
function M.cons(text)
  local list = {}
  for line in lines(text) do
    list[#list + 1] = connection_of(line)
  end
  return list
end

--- `dump`: the sessions that the server knows, and the ephemeral nodes of those that have any. What clients keep below
--- /zookeeper comes last, for the first is what a session is known by.
---@return { sessions: string[], ephemerals: table<string, string[]> }
function M.dump(text)
  local sessions, ephemerals, of, own = {}, {}, nil, {}
  local known, nodes = text:match("^(.-)\n(ephemeral nodes dump:.*)$")
  if not known then
    known, nodes = text:match("^(Sessions dump .-)\n(Sessions with Ephemerals .*)$") -- ClickHouse Keeper
  end
  for id in (known or text):gmatch("\n%s*(0x%x+)") do
    sessions[#sessions + 1] = session_id(id)
  end
  for line in lines((nodes or ""):gsub("\nConnections dump:.*", "")) do
    local id = session_id(line:match("^(0x%x+):?$"))
    if id then
      of = {}
      ephemerals[id] = of
    elseif of and line:find("^\t/zookeeper/") then
      own[#own + 1] = { of, line:sub(2) }
    elseif of and line:find("^\t/") then
      of[#of + 1] = line:sub(2)
    end
  end
  for _, node in ipairs(own) do
    table.insert(node[1], node[2])
  end
  return { sessions = sessions, ephemerals = ephemerals }
end

--- `wchs`: how many watches there are.
---@return integer|nil
function M.wchs(text)
  return tonumber(text:match("Total watches:(%d+)"))
end

--- `wchc`: how many paths each session watches.
---@return table<string, integer>
function M.wchc(text)
  local watches, of = {}, nil
  for line in lines(text) do
    local id = session_id(line:match("^(0x%x+)$"))
    if id then
      of = id
      watches[of] = watches[of] or 0
    elseif of and line:find("^\t") then
      watches[of] = watches[of] + 1
    end
  end
  return watches
end

---@class zklua.admin.Rate
---@field path string
---@field reads number   a second
---@field writes number

--- `rate`, which servers of ours know: the busiest paths first.
---@return zklua.admin.Rate[]
function M.rate(text)
  local list = {}
  for reads, writes, path in text:gmatch("path\t([%d.]+)\t([%d.]+)\t([^\n]*)") do
    list[#list + 1] = { path = path, reads = tonumber(reads), writes = tonumber(writes) }
  end
  return list
end

---@class zklua.admin.Slow
---@field at number         when it was answered, milliseconds since 1970
---@field took_ms number
---@field operation string  as in `cons`
---@field session string
---@field path string

--- `slow`, which servers of ours know: requests that took long, the newest first.
---@return zklua.admin.Slow[]
function M.slow(text)
  local list = {}
  for at, took, operation, session, path in text:gmatch("slow\t(%d+)\t([%d.]+)\t(%S+)\t(0x%x+)\t([^\n]*)") do
    list[#list + 1] = {
      at = tonumber(at), took_ms = tonumber(took), operation = operation, session = session, path = path,
    }
  end
  return list
end

return M
