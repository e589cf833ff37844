-- Remote scheduling: an order entered in one terminal takes effect immediately in a worker.
--
-- `zklua scripts/schedule.lua ann` starts a worker. In another terminal or on another machine,
-- `zklua scripts/schedule.lua ann "2 send letters"` tells it to do that every 2 seconds, and reports
-- when the worker has acknowledged the order. `zklua set /demo/schedule/ann "0.5 call home"` also gives an
-- order, and "stop" cancels it. Kill the worker and restart it: it resumes its last order.
local zk = require "zklua"

local name, order = arg and arg[1] or "ann", arg and arg[2]
local path = "/demo/schedule/" .. name
local c = assert(zk.connect({ session_timeout = 4 }))
assert(c:ensure(path))

local function work()
  local orders = assert(c:live(path, { default = "" })) -- always the newest
  -- Our own of before a crash may still be there, and is waited for.
  local heard = assert(c:member(path .. "/heard", ""))
  local revision
  while true do
    local latest, text = orders.revision, orders:get()
    local every, what = text:match("^(%d+%.?%d*) (.+)$")
    every = every and math.max(0.1, tonumber(every))
    if revision ~= latest then
      revision = latest
      print("order: " .. (what and ("%s, every %g s"):format(what, every) or "none"))
      heard:set(text)
    end
    local _, message, code = orders:wait(nil, every) -- for another order, or for the time
    if code == "TIMEOUT" then
      print(os.date("%H:%M:%S"), what)
    elseif code then
      return print(message)
    end
  end
end

local function give()
  assert(c:set(path, order))
  local heard = assert(c:live(path .. "/heard", { default = "" }))
  local ok = heard:wait(function(data) return data == order end, 2)
  print(ok and name .. " has acknowledged the order"
    or name .. " is offline and will get the order when it starts")
end

if order then give() else work() end
c:close()
