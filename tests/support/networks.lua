--- A network for each server, joined by a router that can be told to drop what one sends to another. Members of
--- an ensemble dial back at each other's addresses, past any proxy.
---
--- The process that calls this is the router, and reaches everybody. It has to run in a network of its own,
--- where it may do as it likes: `networks.command` puts a program there. All of it goes with its processes.
local program = require("support.program")

local networks = {}

--- What runs a program where networks can be made. Needs the capability "user_network".
networks.command = { "unshare", "--map-root-user", "--net" }

local function sh(text, ...)
  local command = text:format(...)
  assert(os.execute("unset LD_PRELOAD; " .. command), command)
end

---@class tests.Networks
local Networks = {}
Networks.__index = Networks

---@return tests.Networks
function networks.new(count)
  local self = setmetatable({ cuts = {}, holders = {} }, Networks)
  sh("ip link set lo up && echo 1 >/proc/sys/net/ipv4/ip_forward")
  for i = 1, count do
    local holder = program.start({ "setpriv", "--pdeathsig", "KILL", "unshare", "--net", "sh", "-c",
      "ip link set lo up; echo there; exec sleep infinity" }, { env = { LD_PRELOAD = false } })
    holder:says("there")
    self.holders[i] = holder
    sh("ip link add way%d type veth peer name way netns %d", i, holder.pid)
    sh("ip addr add 10.77.%d.1/24 dev way%d && ip link set way%d up", i, i, i)
    sh("%s sh -c 'ip addr add %s/24 dev way && ip link set way up && ip route add default via 10.77.%d.1'",
      self:enter(i), self:host(i), i)
  end
  return self
end

---@return string
function Networks:host(i)
  return ("10.77.%d.2"):format(i)
end

--- What runs a command in network `i`, for a shell.
---@return string
function Networks:enter(i)
  return ("nsenter --net=/proc/%d/ns/net"):format(self.holders[i].pid)
end

--- Nothing that `from` sends reaches `to`, and nobody is told.
function Networks:cut(from, to)
  local rule = ("from %s to %s blackhole"):format(self:host(from), self:host(to))
  sh("ip rule add %s", rule)
  self.cuts[#self.cuts + 1] = rule
end

function Networks:heal()
  for _, rule in ipairs(self.cuts) do
    sh("ip rule del %s", rule)
  end
  self.cuts = {}
end

return networks
