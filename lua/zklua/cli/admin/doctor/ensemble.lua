--- What is known of servers together: how many vote, who leads, who is missing. ensemble_checks.lua looks at that.
local core = require "zklua.core"

---@class zklua.admin.Ensemble
---@field servers zklua.admin.Patient[]
---@field together boolean  false: a server is on its own
---@field members table[]|false|nil  as admin/member_list.lua reads them of `conf`; false: a server is on its own; nil:
---  nobody has told
---@field voters integer|nil
---@field majority integer|false|nil  false: there is no ensemble, or groups and weights decide
---@field serving integer   servers that serve
---@field silent integer    servers that do not even answer
---@field first zklua.admin.Patient|nil  the first that serves
---@field is_led boolean    there is a leader, be it one that was not asked, or nobody can say
---@field knows_leader true|nil  the answers show whether there is a leader
---@field has_digests true|nil  a server reports its number of digest mismatches
---@field uncounted zklua.admin.Vitals[]|nil  named addresses outside the member list, and second addresses
---@field tells true|nil     a server answers `conf`
---@field leader zklua.admin.Patient|nil

-- Modes of servers that have a leader, or are it, or may have one.
local LED = { leader = true, follower = true, observer = true, silent = true }

---@param servers zklua.admin.Patient[]
---@param members table[]|nil  the current member list; default: that of the last server that reports one
---@return zklua.admin.Ensemble
return function(servers, members)
  local self = { servers = servers, together = true, serving = 0, silent = 0 }
  local reported, is_in_doubt, has_leader
  for _, server in ipairs(servers) do
    local mode = server.mode
    if mode then
      self.serving, self.first = self.serving + 1, self.first or server
    elseif server.fault == "down" or server.fault == "hangs" then
      self.silent = self.silent + 1
    end
    if mode == "leader" then
      self.leader = server
    elseif mode == "standalone" then
      self.together, self.members, self.majority = false, false, false
    end
    self.is_led = self.is_led or LED[mode] or server.fault == "full"
    self.tells = self.tells or server.conf ~= nil or nil
    self.has_digests = self.has_digests or (server.mntr or {}).digest_mismatches_count ~= nil or nil
    reported = server.members and server.members[1] and server.members or reported
    is_in_doubt = is_in_doubt or mode == "silent" or server.fault == "full"
    has_leader = has_leader or LED[mode] and mode ~= "silent"
  end
  self.knows_leader = has_leader or not is_in_doubt or nil
  members = members and members[1] and members or reported
  if self.together and members and members[2] then
    self.members = members
  end
  if self.members then
    self.voters = 0
    for _, member in ipairs(self.members) do
      self.voters = self.voters + (member.observer and 0 or 1)
    end
    self.majority = core.majority(self.members)
  end
  return self
end
