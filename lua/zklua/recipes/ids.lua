--- Numbers that are given once, out of blocks that a counter has reserved: most cost no request.
---
--- Guarantees: no two calls, of whatever programs, ever get the same number; those of one object grow.
--- Does not guarantee that all are used: what is left of a block when its program ends is nobody's. Nor
--- an order among programs, each of which is somewhere in a block of its own; with blocks of 1 there
--- is one.
---
--- Errors: TIMEOUT, and those of the counter: BADDATA LIMIT NOAUTH. Connection loss and the loss of the
--- session: goes on. A block is asked for by a task of its own, once for all that wait for it; so who
--- is cancelled or runs out of time leaves it to the next. Costs a read and a write for each block.
local check = require "zklua.base.check"
local colon = require "zklua.base.colon"
local counters = require "zklua.recipes.counter"
local flags = require "zklua.task.flag"
local mutex = require "zklua.task.mutex"
local writer = require "zklua.recipes.counter.writer"
local wrong = require "zklua.base.wrong"

local forks = require("zklua.core").forks

local BLOCK = 1000

local Ids = {}
Ids.__index = Ids

---@param options zklua.IdsOptions|nil
local function new(client, path, options)
  options = check.options(options, { block = "count", encoding = "string" })
  if options.block == 0 then
    wrong("block must be at least 1")
  end
  return setmetatable({
    _client = client,
    _path = path,
    _forks = nil, -- of the process that has reserved the present block
    _counter = counters.new(client, path, { encoding = options.encoding }),
    _block = options.block or BLOCK,
    _next = 1, _last = 0, -- what is left of the present one
    _floor = -math.huge, -- the end of the latest block: the next one is above it, even if the counter was deleted
    _turn = mutex.new(client.runtime), -- held while waiting for a block, so that a block wakes one task at a time
    _coming = nil, -- the next, while somebody waits for it
  }, Ids)
end

-- Asks for the next block. Returns a flag that is set when it has come, or `_failed` says why not.
local function reserve(self)
  local client, coming = self._client, flags.new(self._client.runtime)
  self._coming = coming
  client.runtime:daemon(function()
    local first, last, code, was_reset = counters.reserve_above(self._counter, self._floor, self._block,
      { deadline = client:never() })
    if was_reset then
      client.connection:log("warning", ("the counter %s was deleted or set back; IDs continue after %d, but other "
        .. "generators may return IDs that were already used"):format(self._path, self._floor))
    end
    if first then
      self._next, self._last, self._floor, self._forks = first, last, last, forks()
    else
      self._failed = { message = last, code = code }
    end
    self._coming = nil
    coming:set()
  end)
  return coming
end

local function take(self)
  local id = self._next
  self._next = id + 1
  return id
end

-- Returns a number once there is one; false at the deadline. `seen`: the latest failure before the call began.
local function wait_and_take(self, deadline, seen)
  while self._next > self._last do
    if self._failed ~= seen then
      return nil, self._failed.message, self._failed.code
    end
    local woken, message, code = (self._coming or reserve(self)):wait(deadline - self._client.runtime:now())
    if not woken then
      return woken, message, code
    end
  end
  return take(self)
end

--- A number that nobody else has got or will get.
---@return number|nil id, string|nil message, string|nil code
function Ids:next(options)
  if self._next <= self._last and self._forks == forks() then
    if options and type(options) ~= "number" then
      check.options(options, check.WAIT)
    end
    return take(self)
  end
  self._client.connection.session:check_process()
  local deadline, began = self._client:deadline(options), self._client.runtime:now()
  local id, message, code = self._turn:with(deadline, wait_and_take, self, deadline, self._failed)
  if id == false and writer.is_contended(self._client, self._path, began) then
    return nil, ("TIMEOUT: could not reserve IDs from %s before the timeout because of contention; use a larger "
      .. "block"):format(self._path), "TIMEOUT"
  elseif id == false then
    return nil, ("TIMEOUT: could not reserve IDs from %s before the timeout"):format(self._path), "TIMEOUT"
  elseif not id then
    return nil, message, code
  end
  return id
end

function Ids:__tostring()
  return ("ids %s, %d left of a block of %d"):format(self._path, self._last - self._next + 1,
    self._block)
end

colon(Ids, "ids")

return { new = new }
