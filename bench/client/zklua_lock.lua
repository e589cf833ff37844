--- zklua_lock.lua PORT COUNT [acquire|with|plain]: acquires and releases one free lock, COUNT times. `plain` is the
--- floor: the lock's three requests as plain calls.
local uv = require("luv")
local zk = require("zklua")
local report = require("report")

local port, count = arg[1], tonumber(arg[2])
local c = assert(zk.connect("127.0.0.1:" .. port, { session_timeout = 30 }))
local path = "/bench-lock-zklua-" .. uv.os_getpid()
local lock, name = c:lock(path), path .. "/_c_00000000-0000-0000-0000-000000000000-lock-"

local function nothing() end

local STYLES = {
  acquire = function()
    assert(assert(lock:acquire()):release())
  end,
  with = function()
    assert(lock:with(nothing))
  end,
  plain = function()
    local node = assert(c:create(name, c.id, { ephemeral = true, sequential = true }))
    assert(c:children(path))
    assert(c:delete(node))
  end,
}
local once = assert(STYLES[arg[3] or "acquire"], "unknown style")

local function run(rounds, measure)
  for _ = 1, rounds do
    local begun = uv.hrtime()
    once()
    if measure then
      measure:add(begun)
    end
  end
end

local function main()
  assert(c:ensure(path))
  run(math.floor(count / 10) + 1)
  local measure = report.start()
  run(count, measure)
  measure:print(count)
  c:close()
  return true
end

assert(zk.spawn(main):wait(3600))
