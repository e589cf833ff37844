--- Parses the member list of an ensemble, as /zookeeper/config, `conf` and zoo.cfg have it: a line
--- `server.ID=HOST:PORT:PORT[:ROLE][;[[HOST:]PORT][;[HOST:]TLS_PORT]]` for each server, and `version=` with a
--- hexadecimal number.
local connect_string = require "zklua.session.connect_string"
local core = require "zklua.core"

local M = {}

--- Matches one line, and captures the ID and the value.
M.LINE = "server%.(%d+)%s*=%s*([^\r\n]+)"
--- Hosts that stand for all addresses of a machine.
M.WILDCARDS = { ["0.0.0.0"] = true, ["[::]"] = true, ["[0:0:0:0:0:0:0:0]"] = true }

---@class zklua.EnsembleMember
---@field id string
---@field host string
---@field port string|nil  the quorum port
---@field observer boolean
---@field client string|nil  "host:port", where clients connect
---@field secure string|nil  "host:port", where TLS clients connect
---@field bound string|nil  the address for plaintext clients as the line has it

---@param member_host string
---@param host string
---@param port string
---@return string|nil
local function client_address(member_host, host, port)
  return port:find("^%d+$") and ((host == "" or M.WILDCARDS[host]) and member_host or host) .. ":" .. port or nil
end

---@param text string
---@return zklua.EnsembleMember[] members
---@return string version  empty if the text has none
function M.parse(text)
  local servers = {}
  for id, line in text:gmatch(M.LINE) do
    local parts = core.split_member_line(line:match("^.*%S") or "")
    servers[#servers + 1] = {
      id = id, host = parts.host, observer = parts.observer, port = parts.quorum_port:match("^%d+"),
      client = client_address(parts.host, parts.client_host, parts.client_port),
      secure = client_address(parts.host, parts.secure_host, parts.secure_port),
      bound = parts.client ~= "" and parts.client or nil,
    }
  end
  return servers, text:match("version%s*=%s*(%x+)") or ""
end

--- Returns the endpoint of a member for a client that already uses the endpoint `like`; nil if the line names no
--- usable address. A line may lack the port for that kind of client: the port of `like` is then a guess.
---@param member zklua.EnsembleMember
---@param like string
---@return string|nil endpoint
---@return boolean is_guess
function M.endpoint(member, like)
  local is_secure = connect_string.is_secure(like)
  local listed = member[is_secure and "secure" or "client"]
  local known = listed or member.client or member.secure
  local host = known and known:match("^(.*):") or member.host
  local endpoint = (is_secure and connect_string.TLS or "") .. (listed or ("%s:%s"):format(host, like:match("%d+$")))
  return not M.WILDCARDS[host] and connect_string.is_in_network(endpoint) and endpoint or nil, not listed
end

return M
