--- A server whose nodes have counters as years of use would leave them. It starts from a snapshot made here.
local checksum = require("c.server.checksum")
local codec = require("c.wire.codec")
local files = require("support.file")

local int = codec.int

local function long(value)
  return int(value < 0 and -1 or 0) .. int(value)
end

local function text(value)
  return int(#value) .. value
end

local function node(path, fields)
  return text(path) .. text(fields.data or "") .. long(-1) .. long(1):rep(4) .. int(fields.version or 0)
    .. int(fields.sequence or 0) .. int(fields.aversion or 0) .. long(0) .. long(1)
end

---@class tests.AgedNode
---@field [1] string  the path; parents come first
---@field sequence integer|nil  the number of the next sequential child
---@field version integer|nil
---@field aversion integer|nil
---@field data string|nil

--- Replaces the data of a server, and restarts it.
---@param server tests.ApacheServer
---@param nodes tests.AgedNode[]
---@return tests.ApacheServer
return function(server, nodes)
  local parts = { "ZKSN", int(2), long(-1), int(0), int(0), node("", {}), node("/zookeeper", {}),
    node("/zookeeper/quota", {}) }
  for _, fields in ipairs(nodes) do
    parts[#parts + 1] = node(fields[1], fields)
  end
  local bytes = table.concat(parts) .. text("/")
  local sum = checksum.adler32(bytes)
  server:kill()
  os.execute(("rm -f '%s'/data/version-2/*"):format(server.dir))
  files.write(server.dir .. "/data/version-2/snapshot.1",
    bytes .. int(0) .. int(sum >= 2 ^ 31 and math.floor(sum - 2 ^ 32) or sum) .. text("/"))
  return server:restart()
end
