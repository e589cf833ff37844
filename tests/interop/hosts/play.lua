--- Plays the cases of recipes.lua in the host that this runs in, one after the other, and says a line
--- for each: its name, and "ok" or what went wrong.
local recipes = require "interop.hosts.recipes"

---@param zk zklua  of this host
---@param servers string|nil  what zk.connect() takes
---@param say fun(line: string)
return function(zk, servers, say)
  for number, case in ipairs(recipes) do
    local place, clients = "/" .. number, {}
    local function connect(options)
      local all = { timeout = 30 } -- nginx has one second
      for key, value in pairs(options or {}) do
        all[key] = value
      end
      local c = assert(zk.connect(servers, all))
      clients[#clients + 1] = c
      assert(c:ensure(place))
      return c:at(place)
    end
    local ok, message = pcall(case.play, zk, connect)
    say(case.name .. ": " .. (ok and "ok" or tostring(message):gsub("\n", "; ")))
    for _, c in ipairs(clients) do
      c:close()
    end
  end
end
