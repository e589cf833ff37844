--- Where a client of trusting/client.lua reconnects, and after what pause: as Apache's Java client does (ClientCnxn and
--- StaticHostProvider), or as kazoo does with its default retry policy. It has every member's address, or only that of
--- a load balancer without health checks.
local Route = {}
Route.__index = Route

local M = {}

local BALANCER = {} -- an address
local RETURNS_MAX = 4 -- how often the balancer sends one client to the faulty member
local RETURN_CHANCE = 0.8
local KAZOO_DELAY = 0.1 -- seconds; it doubles with each round
local KAZOO_JITTER = 0.4

local function random(self)
  return self.run.world:random(self.stream)
end

local function shuffle(self)
  local list = self.addresses
  for i = #list, 2, -1 do
    local other = self.run.world:pick(self.stream, 1, i)
    list[i], list[other] = list[other], list[i]
  end
end

-- The pause before the address at `self.index`.
local PAUSES = {}

-- Up to a second, and one more before the address that worked last.
function PAUSES.Java(self)
  return random(self) + (self.index == self.worked and 1 or 0)
end

-- None within a round of all addresses.
function PAUSES.kazoo(self)
  if self.index > 1 then
    return 0
  end
  local pause = self.delay * (1 + KAZOO_JITTER * (2 * random(self) - 1))
  self.delay = 2 * pause
  shuffle(self)
  return pause
end

--- Goes to the next address, and returns the seconds to pause first.
---@param has_worked boolean  the current address has served the client
function Route:advance(has_worked)
  if has_worked then
    self.worked, self.delay = self.index, KAZOO_DELAY
  end
  self.index = self.index % #self.addresses + 1
  return PAUSES[self.library](self)
end

--- The member that a connection to the current address reaches.
function Route:member()
  local member, all = self.addresses[self.index], self.run.server.members
  if member == BALANCER then
    local returns = self.returns < RETURNS_MAX and random(self) < RETURN_CHANCE
    member = returns and self.faulty or all[(self.faulty.id + math.floor(random(self) * (#all - 1))) % #all + 1]
  end
  if member == self.faulty then
    self.returns = self.returns + 1
    self.run:count("returns to the faulty member")
  end
  return member
end

--- The route of a client that has only the address of its member.
---@param library "Java"|"kazoo"
function M.single(run, client, library)
  return setmetatable({ run = run, stream = client.name .. " route", index = 1, library = library,
    addresses = { client.member }, name = library .. ", one member" }, Route)
end

--- A random route for a client that is connected.
function M.new(run, client, faulty)
  local self = setmetatable({ run = run, stream = client.name .. " route", faulty = faulty, returns = 0, index = 1,
    library = run:one_of({ "Java", "kazoo" }), addresses = { BALANCER } }, Route)
  if run:chance(0.3) then
    self.addresses = { (table.unpack or unpack)(run.server.members) }
    shuffle(self)
    while self.addresses[self.index] ~= client.member do
      self.index = self.index + 1
    end
  end
  self.name = ("%s, %s"):format(self.library, #self.addresses == 1 and "one address" or "all addresses")
  return self
end

return M
