--- Many clients in one process; herd.py describes its arguments, input and output.
--- It uses only the public API of the last release.
local uv = require("luv")
local zk = require("zklua")

local servers, count = arg[1], assert(tonumber(arg[2]))
local AT_ONCE = 10 -- new sessions, so that the servers' listen queues do not overflow before the fault
local OPTIONS = { session_timeout = 30, on_expire = "stop", log = function() end } -- zklua warns of so many clients

--- Opens sessions until the trial has accepted `count` of them.
---@return zklua.Client[] clients
local function connect_all()
  local kept = {}
  while #kept < count do
    local candidates = {} ---@type zklua.Client[]
    local ids, left = {}, count - #kept
    assert(zk.group(function(group)
      for _ = 1, AT_ONCE do
        group:spawn(function()
          while left > 0 do
            left = left - 1
            local client = assert(zk.connect(servers, OPTIONS))
            candidates[#candidates + 1], ids[#ids + 1] = client, client:session().id
          end
        end)
      end
    end))
    print(table.concat(ids, " "))
    local verdicts = assert(io.read("l"))
    assert(zk.group(function(group)
      for index, client in ipairs(candidates) do
        if verdicts:sub(index, index) == "k" then
          kept[#kept + 1] = client
        else
          group:spawn(function() client:close() end)
        end
      end
    end))
  end
  return kept
end

io.stdout:setvbuf("line")
local clients, unprepared, results = connect_all(), count, {}
assert(zk.group(function(group)
  for _, client in ipairs(clients) do
    group:spawn(function()
      local path, disconnected = "/client-" .. client:session().id, zk.event()
      client:on("state", function(state)
        if state == "disconnected" then
          disconnected:set()
        end
      end)
      assert(client:create(path, "", { ephemeral = true }))
      assert(client:watch(path))
      unprepared = unprepared - 1
      if unprepared == 0 then
        print("ready")
      end
      assert(disconnected:wait())
      local found = client:get(path)
      results[#results + 1] = ("%.4f,%d"):format(uv.hrtime() / 1e9, found and 1 or 0)
    end)
  end
end))
print(table.concat(results, " "))
assert(io.read("l")) -- closing the sessions now would delay the clients of the other processes
assert(zk.group(function(group)
  for _, client in ipairs(clients) do
    group:spawn(function() client:close() end)
  end
end))
