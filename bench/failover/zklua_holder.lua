--- zklua's lock holder; trial.py describes its arguments, input and output.
--- It uses only the public API of the last release.
local uv = require("luv")
local zk = require("zklua")

local servers, path, workload, interval = arg[1], arg[2], arg[3], assert(tonumber(arg[4]))

---@param event string
local function report(event)
  io.write(("%.4f %s\n"):format(uv.hrtime() / 1e9, event))
end

---@return zklua.Client client  one whose server the trial has accepted
local function connect()
  while true do
    local client = assert(zk.connect(servers, { session_timeout = 30 }))
    print(client:session().id)
    if io.read("l") == "keep" then
      return client
    end
    client:close()
  end
end

io.stdout:setvbuf("line")
local client = connect()
client:on("state", function(state, reason) report(state .. (reason and " " .. reason or "")) end)
local acquired, other = zk.event(), client:lock(path .. "-other")
zk.spawn(function()
  client:lock(path):with(function()
    acquired:set()
    zk.run({ "sleep", "infinity" })
    report("lost")
  end)
end)
assert(acquired:wait())

---@type table<string, fun(): any, any, string|nil>
local CALLS = {
  read = function() return client:get(path) end,
  lock = function() return other:with(function() end) end,
  write = function() return client:set("/", "written") end,
  idle = function() return true end,
}

while true do
  local result, _, code = CALLS[workload]()
  report(result and "ok" or "failed " .. tostring(code))
  zk.sleep(interval)
end
