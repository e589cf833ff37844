--- Explains where the members of an ensemble disagree on jute.maxbuffer, or may. zklua reads it from zoo.cfg or a JVM
--- flag, and reports it in `mntr`. Apache ZooKeeper reads only the flag, which shows only in its process.
local limits = require "zklua.cli.admin.doctor.limits"

local M = {}

local EFFECT = "one write over the smaller limit can disconnect a member and keep it from rejoining"
local SAME = "start every Apache ZooKeeper server with -Djute.maxbuffer=%.0f in SERVER_JVMFLAGS (it ignores that key "
  .. "in zoo.cfg), and give every zklua server the same value"

-- Java reads it with Integer.decode, and takes the default for anything else.
local function decode(text)
  local hex, octal = text:match("^0[xX](%x+)$") or text:match("^#(%x+)$"), text:match("^0([0-7]+)$")
  return hex and tonumber(hex, 16) or octal and tonumber(octal, 8) or tonumber(text:match("^%+?%d+$") or "")
end

local function bytes(text)
  return decode(text or "") or limits.PACKET
end

--- Returns the limit of a running server, or nil if it is not revealed.
---@param server zklua.admin.Patient
---@return number|nil
function M.limit_of(server)
  local config = server.process
  if config and config.runs_java then
    return bytes(config.jvm_maxbuffer)
  elseif server.version == false and not server.lacks_counters then
    local set = config and config["jute.maxbuffer"]
    return server.mntr and server.mntr.jute_maxbuffer or (set or server.mntr) and bytes(set) or nil
  end
end

--- The check for an ensemble; see report.lua.
M.ensemble_check = {
  name = "maxbuffer", fine = "no server is known to have a different jute.maxbuffer", needs = { "together" },
  ---@param ensemble table
  ---@param tell fun(severity: string, what: string, advice: string, where: string)
  look = function(ensemble, tell)
    local largest, owner = 0, nil
    for _, server in ipairs(ensemble.servers) do
      local limit = M.limit_of(server)
      if limit and limit > largest then
        largest, owner = limit, server.where
      end
    end
    for _, server in ipairs(owner and ensemble.servers or {}) do
      local limit = M.limit_of(server)
      if limit and limit < largest then
        tell("soon", ("jute.maxbuffer is %.0f, but %.0f on %s: %s"):format(limit, largest, owner, EFFECT),
          SAME:format(largest), server.where)
      elseif not limit and largest ~= limits.PACKET then
        tell("note", ("jute.maxbuffer is %.0f on %s, but this server does not report its own: if they differ, %s")
          :format(largest, owner, EFFECT), SAME:format(largest) .. "; to verify, run doctor on this server's host",
          server.where)
      end
    end
  end,
}

--- Reports what jute.maxbuffer means in the configuration of a data directory.
---@param directory zklua.admin.Files
---@param config table<string, string>  its zoo.cfg, with the flags of its process
---@param tell fun(severity: string, what: string, advice: string)
function M.explain(directory, config, tell)
  local set = config["jute.maxbuffer"]
  if not set then
    return
  end
  local only_in_file = bytes(set) ~= bytes(config.jvm_maxbuffer)
  if not decode(set) then
    tell("note", "jute.maxbuffer is not a number; its value is not shown, because it may be a password",
      "set it to a number of bytes, or remove it")
  elseif only_in_file and config.runs_java then
    tell("soon", ("zoo.cfg sets jute.maxbuffer=%s, but Apache ZooKeeper ignores that and runs with %.0f; zklua would "
      .. "apply it"):format(set, bytes(config.jvm_maxbuffer)), SAME:format(bytes(set)) .. "; or remove the line")
  elseif only_in_file and directory.of_ensemble then
    tell("note", ("zoo.cfg sets jute.maxbuffer=%s, which zklua applies and Apache ZooKeeper ignores: in an ensemble of "
      .. "both, %s"):format(set, EFFECT), SAME:format(bytes(set)))
  else
    tell("note", ("the maximum packet size is set to %s bytes (jute.maxbuffer)"):format(set),
      "set the same value on all servers and clients, or large nodes will disconnect them; Apache ZooKeeper takes it "
      .. "only as the JVM flag -Djute.maxbuffer")
  end
end

return M
