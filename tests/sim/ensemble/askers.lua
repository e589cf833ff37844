--- Clients that do not wait: each sends writes, syncs, reads and pings at once to a member on a bench, and wants the
--- answers in that order, with what it has written before.
--- Now and then one takes its session to another member, where it counts as Kazoo does, with numbers that are still
--- under way, and now and then a member loses its power.
local benches = require("sim.ensemble.bench")
local colds = require("sim.ensemble.cold")
local frames = require("support.frames")

local Client = {}
Client.__index = Client

local M = {}

local CREATE, DELETE, EXISTS, GET, SET, CHILDREN, SYNC = 1, 2, 3, 4, 5, 8, 9
local PING, PING_XID = 11, -2
local NO_NODE = -101
local VOTERS, OBSERVERS, CLIENTS = 3, 1, 5
local WAITING_MAX = 200 -- requests of a client
local ACL = frames.acl({ { perms = 31, scheme = "world", id = "anyone" } })

-- Park and Miller's generator: 0 .. limit - 1
local function new_random(seed)
  local state = seed % 2147483646 + 1
  return function(limit)
    state = state * 16807 % 2147483647
    return math.floor(state / 7) % limit
  end
end

-- What they ask --------------------------------------------------------------------------------

function Client:send(op, body, check)
  self.xid = self.xid + 1
  local xid = op == PING and PING_XID or self.xid
  self.waiting[#self.waiting + 1] = { xid = xid, number = self.xid, op = op, check = check }
  self.output = self.output .. frames.frame(frames.i32(xid) .. frames.i32(op) .. body)
end

local function is_fine(code)
  return code == 0 or code == NO_NODE -- its creation was lost with a connection
end

local ASK = {
  function(client) -- what only it writes
    client.written = client.written + 1
    client.value = ("%s %d"):format(client.path, client.written)
    client:send(SET, frames.string(client.path) .. frames.string(client.value) .. frames.i32(-1), is_fine)
  end,
  function(client)
    local value = client.value
    client:send(GET, frames.string(client.path) .. "\0", function(code, result)
      return is_fine(code) and (code ~= 0 or not value or result:sub(5, 4 + #value) == value)
    end)
  end,
  function(client)
    client:send(SYNC, frames.string("/"), is_fine)
  end,
  function(client, random)
    client:send(CREATE, frames.string("/" .. random(20)) .. frames.string("") .. ACL .. frames.i32(random(2)))
  end,
  function(client, random)
    client:send(DELETE, frames.string("/" .. random(20)) .. frames.i32(-1))
  end,
  function(client, random)
    client:send(EXISTS, frames.string("/" .. random(20)) .. "\1")
  end,
  function(client)
    client:send(CHILDREN, frames.string("/") .. "\0")
  end,
  function(client)
    client:send(PING, "")
  end,
}

-- What they hear ---------------------------------------------------------------------------------

local function take_session(client, body)
  client.attached = true
  client.gone = frames.read_i32(body, 5) == 0
  client.session = not client.gone and "0x" .. body:sub(9, 16):gsub(".", function(byte)
    return ("%02x"):format(byte:byte())
  end) or nil
  client.password = body:sub(21, 36)
end

local function take_answer(self, client, body)
  local xid, code = frames.read_i32(body, 1), frames.read_i32(body, 13)
  if xid == -1 then
    return -- of a watch
  end
  local first = table.remove(client.waiting, 1) or {}
  if xid ~= first.xid or first.check and not first.check(code, body:sub(17)) then
    error(("%s answers request %d with code %d and %q, while it is %s, and %s of op %s is the first to be answered")
      :format(client.member.name, xid, code, body:sub(17, 50), client.member.member:status().state,
        tostring(first.xid), tostring(first.op)))
  end
  local state = client.member.member:status().state
  self.answered[state] = (self.answered[state] or 0) + 1
end

local function hear(self, client)
  local bodies
  bodies, client.rest = frames.split(client.rest .. (client.core:output(client.number) or ""))
  for _, body in ipairs(bodies) do
    if client.attached then
      take_answer(self, client, body)
    else
      take_session(client, body)
    end
  end
end

-- Their connections --------------------------------------------------------------------------------

local function close(client)
  client.gone = true
  client.member.clients[client.number] = nil
  client.core:closed(client.number)
end

-- What the server has to tell of them, each turn.
local function serve(member)
  local number, reads, ending = member.core:changed()
  while number do
    local client = member.clients[number]
    if client then
      client.reads, client.ending = reads, ending
    end
    if client and ending == "at once" then
      close(client)
    end
    number, reads, ending = member.core:changed()
  end
end

-- At any member, with the session of `before` if it had one.
local function connect(self, path, before)
  local member = self.bench.members[self.random(#self.bench.members) + 1]
  local number = member.member and not member.member:busy() and member.core:accept()
  if not number then
    return before
  end
  local first = before.waiting[1]
  local client = setmetatable({
    member = member, core = member.core, number = number, path = path, written = before.written,
    xid = first and first.number - 1 or before.xid, waiting = {}, output = "", rest = "", reads = true,
  }, Client)
  member.clients[number] = client
  client.output = frames.frame(frames.i32(0) .. frames.i64(0) .. frames.i32(20000)
    .. frames.i64(before.session or 0) .. frames.string(before.password or ("\0"):rep(16)) .. "\0")
  if before.session then
    ASK[1](client)
  else
    client:send(CREATE, frames.string(path) .. frames.string("") .. ACL .. frames.i32(0))
  end
  return client
end

-- A client's next moment: it asks, some of that arrives, some answers do.
local function go_on(self, client)
  local random = self.random
  client.member.system.set_time(self.bench.now, client.member:now())
  for _ = 1, #client.waiting < WAITING_MAX and random(10) or 0 do
    ASK[random(#ASK) + 1](client, random)
  end
  if client.reads and #client.output > 0 then
    local size = random(3) == 0 and random(#client.output) + 1 or #client.output
    client.core:feed(client.number, client.output:sub(1, size))
    client.output = client.output:sub(size + 1)
  end
  if random(3) > 0 then
    hear(self, client)
  end
  if not client.gone and (client.ending or random(400) == 0) then
    close(client)
  end
end

-- The members ------------------------------------------------------------------------------------------

local function start(self, id)
  self.bench.members[id].clients = {}
  self.bench:start(id)
end

-- One voter at a time.
local function crash(self)
  local members, id = self.bench.members, self.random(VOTERS) + 1
  for i = 1, VOTERS do
    if not members[i].member then
      return
    end
  end
  for _, client in pairs(members[id].clients) do
    client.gone = true
  end
  self.bench:crash(id, self.random(#members[id].jobs + 1), self.random(3))
  self.crashes = self.crashes + 1
end

local function new_bench(random)
  local cold = colds.begin(VOTERS, OBSERVERS)
  local bench = benches.new(cold, {})
  bench.serve = serve
  bench.is_slow = function()
    return random(3) == 0
  end
  return bench
end

--- So many moments of a seed: an error if an answer is not the one that was to come.
---@return table answered  by the state of the member: "leading", "following", "observing"
---@return integer crashes
function M.run(seed, moments)
  local random = new_random(seed)
  local self = { random = random, bench = new_bench(random), answered = {}, crashes = 0 }
  local bench, clients = self.bench, {}
  for id in ipairs(bench.members) do
    start(self, id)
  end
  for i = 1, CLIENTS do
    clients[i] = { gone = true, written = 0, xid = 0, waiting = {} }
  end
  for _ = 1, moments do
    bench.now = bench.now + random(1000) / 1e6
    local id, i, what = random(#bench.members) + 1, random(CLIENTS) + 1, random(12)
    local member, client = bench.members[id], clients[i]
    if not member.member then
      if random(20) == 0 then
        start(self, id)
      end
    elseif what < 5 then
      bench:turn(id)
    elseif what < 7 and #member.jobs > 0 then
      bench:work(id, random(5) + 1)
    elseif client.gone then
      clients[i] = connect(self, "/own-" .. i, client)
    elseif not client.member.member:busy() then
      go_on(self, client)
    end
    if random(5000) == 0 then
      crash(self)
    end
    assert(not bench.chronicle.wrong, bench.chronicle.wrong)
  end
  return self.answered, self.crashes
end

return M
