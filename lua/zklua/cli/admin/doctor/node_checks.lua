--- What can be wrong with the nodes. The subject is that of nodes.lua; report.lua says what a check is.
local limits = require "zklua.cli.admin.doctor.limits"
local sequence = require "zklua.base.sequence"
local when = require "zklua.cli.display.when"

-- Bytes of a list of children, by those that were seen.
local function list_bytes(parent)
  return parent.seen > 0 and parent.bytes / parent.seen * parent.children or 0
end

-- Tells each of the first few, and how many more there are.
local function tell_some(list, tell, what)
  for i = 1, math.min(#list, limits.NAMED) do
    tell(what(list[i]))
  end
  return #list - limits.NAMED
end

local function by(field)
  return function(a, b)
    return a[field] > b[field]
  end
end

-- How much of a quota is used, of what is nearest to its limit: part, "nodes" or "bytes", used, limit, whether
-- the server holds to it.
local function worst_of(quota)
  local worst = { part = 0 }
  for _, kind in ipairs({ { "nodes", "count", "count", "countHardLimit" },
    { "bytes", "bytes", "bytes", "byteHardLimit" } }) do
    for i = 3, 4 do
      local limit, used = quota.limits[kind[i]] or -1, quota.used[kind[2]] or 0
      local this = { part = used / limit, name = kind[1], used = used, limit = limit, is_hard = i == 4 }
      if limit > 0 and this.is_hard and this.part >= 1 then
        return this -- it rejects writes, however far a soft limit is exceeded
      elseif limit > 0 and this.part > worst.part then
        worst = this
      end
    end
  end
  return worst
end

-- How much of its range a counter has used, as text.
---@param used number
---@return string
local function part_of_range(used)
  return ("%s of %s (%d%%)"):format(when.count(used), when.count(sequence.MAX), math.floor(used / sequence.MAX * 100))
end

---@param parent { path: string, used: number }
local function describe_sequence(parent)
  local used = parent.used
  return used >= limits.COUNTER_NOW and "now" or used >= limits.COUNTER_SOON and "soon" or "note",
    used >= sequence.MAX and "sequence counter is exhausted: locks, elections and queues on it fail or lose order"
      or ("sequence counter is at %s; when it overflows, locks and queues on it stop working"):format(
      part_of_range(used)),
    "move its clients to another path, or drain it and delete it, which resets the counter", parent.path
end

---@param node { path: string, used: number, kind: string, version: integer }
local function describe_version(node)
  local name = node.kind == "version" and "data version" or "ACL version"
  return node.used >= limits.COUNTER_SOON and "soon" or "note",
    node.version < 0 and ("%s has wrapped around to %d; at -1 a conditional write matches any version")
      :format(name, node.version)
      or ("%s is at %s; when it overflows, it becomes negative"):format(name, part_of_range(node.used)),
    "pause its writers, then delete the node and create it again with the same data and ACL", node.path
end

-- Returns the check of a list of counters in the subject.
---@param name string  of the check
---@param list "sequences"|"versions"
---@param fine string
---@param describe function
local function counter_check(name, list, fine, describe)
  return {
    name = name, fine = fine, needs = { list },
    look = function(nodes, tell)
      table.sort(nodes[list], by("used"))
      local more = tell_some(nodes[list], tell, describe)
      if more > 0 then
        tell((describe(nodes[list][limits.NAMED + 1])), ("%s more %s have used half of their range or more"):format(
          when.count(more), list), "fix the nodes above, then run doctor again")
      end
    end,
  }
end

return {
  counter_check("sequences", "sequences", "no sequence counter is close to overflow", describe_sequence),
  counter_check("wraparound", "versions", "no node version is close to overflow", describe_version),
  {
    name = "size", fine = "no node is close to the size limit",
    look = function(nodes, tell)
      table.sort(nodes.large, by("bytes"))
      local severity, limit = "soon", (nodes.packet or limits.PACKET) == limits.PACKET and "1 MB"
        or when.size(nodes.packet)
      local effect = nodes.packet and ("writes over %s are rejected (jute.maxbuffer)"):format(limit)
        or "writes over 1 MB are rejected unless jute.maxbuffer is raised"
      if not nodes.packet and nodes.large[1] and nodes.large[1].bytes > limits.PACKET then
        severity, effect = "note", "jute.maxbuffer has been raised, but the server does not report its value"
      end
      local more = tell_some(nodes.large, tell, function(node)
        return severity, ("has %s of data; %s"):format(when.size(node.bytes), effect),
          "store the data elsewhere and keep a reference in the node, or split it", node.path
      end)
      if more > 0 then
        tell(severity, ("%s more nodes are close to %s or larger"):format(when.count(more), limit),
          "list them with `zklua du`")
      end
    end,
  },
  {
    name = "children", fine = "no node has too many children",
    look = function(nodes, tell)
      local long = {}
      for _, parent in ipairs(nodes.widest) do
        parent.list = list_bytes(parent)
        if parent.list >= limits.PACKET * limits.PART_USED then
          long[#long + 1] = parent
        end
      end
      table.sort(long, by("list"))
      tell_some(long, tell, function(parent)
        local fails = parent.list >= limits.PACKET
        -- Clients usually get the value of the servers, but they do not report it.
        local is_covered = parent.list < (nodes.packet or 0) * limits.PART_USED
        return is_covered and "note" or fails and "now" or "soon", ("has %s children: %s of names, %s the 1 MB limit "
          .. "of Java clients with the default jute.maxbuffer"):format(when.count(parent.children),
          when.size(parent.list), fails and "over" or "close to"),
          "delete the children that are no longer needed; until then, raise jute.maxbuffer on the clients. If they "
          .. "are empty lock paths, lower znode.container.checkIntervalMs, and raise znode.container.maxPerMinute on "
          .. "Apache ZooKeeper (both are JVM flags there) or leave it unset on zklua server", parent.path
      end)
    end,
  },
  {
    name = "quotas", fine = "no quota is nearly used up", needs = { "quotas" },
    look = function(nodes, tell)
      for _, quota in ipairs(nodes.quotas) do
        local worst = worst_of(quota)
        if quota.gone then
          tell("note", "has a quota but does not exist", "remove the quota with `zklua delquota " .. quota.path .. "`",
            quota.path)
        elseif worst.part >= limits.PART_USED then
          local full, rejects = worst.part >= 1, worst.is_hard and nodes.enforces_quotas ~= false
          tell(full and rejects and "now" or "soon", ("uses %s of %s %s of its quota%s%s"):format(
            when.count(worst.used), when.count(worst.limit), worst.name,
            rejects and (full and ": writes are rejected" or "; at the limit, writes are rejected")
              or worst.is_hard and ", which is not enforced without enforceQuota=true" or "",
            rejects and not nodes.enforces_quotas and " if the servers have enforceQuota=true" or ""),
            "check the usage with `zklua du " .. quota.path .. "`, or raise the quota with `zklua setquota`",
            quota.path)
        end
      end
    end,
  },
  {
    name = "orphans", fine = "there are no orphaned ephemeral nodes", needs = { "orphans" },
    look = function(nodes, tell)
      tell_some(nodes.orphans, tell, function(node)
        return "now", ("orphaned ephemeral node: its session %s no longer exists"):format(node.owner),
          "delete the node; the servers will not. Until then it keeps holding its lock or its position in a queue",
          node.path
      end)
    end,
  },
  {
    name = "future", fine = "no node has a modification time in the future", needs = { "now" },
    look = function(nodes, tell)
      local seconds = (nodes.newest - nodes.now) / 1000
      if seconds >= limits.CLOCK then
        tell("soon", ("a node's mtime is %s seconds in the future: the leader's clock is or was ahead, or this host's "
          .. "is behind"):format(when.count(seconds)), "check chrony or ntpd on both hosts")
      end
    end,
  },
}
