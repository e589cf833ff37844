--- Requests to an nginx, so many at any time, while a spec does something to it.
---
---   local load = start(server, 8, { "/get", "/cached" }, "1\n")
---   ...
---   load:stop()     -- load.count, load.failures
local uv = require("luv")

---@class tests.Load
---@field count integer  requests that were answered as they should be
---@field failures string[]  what the others were told
local Load = {}
Load.__index = Load

local function begin(self)
  local path = self.paths[self.begun % #self.paths + 1]
  self.begun, self.open = self.begun + 1, self.open + 1
  self.server:request(path, function(request)
    local body, status = request:answer()
    self.open = self.open - 1
    if body == self.expected then
      self.count = self.count + 1
    else
      self.failures[#self.failures + 1] = ("%s: %s %s"):format(path, status, body)
    end
    if not self.stopped then
      begin(self)
    end
  end)
end

--- Turns the loop until `condition` holds.
function Load:until_(condition)
  while not condition() do
    uv.run("once")
  end
end

--- Waits until so many more requests were answered.
function Load:more(count)
  local all = self.count + count
  self:until_(function() return self.count >= all or self.failures[1] end)
end

--- Lets them go on for so long.
function Load:go_on(milliseconds)
  local timer, over = uv.new_timer(), false
  uv.update_time()
  timer:start(milliseconds, 0, function() over = true end)
  self:until_(function() return over end)
  timer:close()
end

--- Waits for those that are under way; no more begin.
function Load:stop()
  self.stopped = true
  self:until_(function() return self.open == 0 end)
end

---@param server tests.Nginx
---@param width integer  requests at any time
---@param paths string[]  which take turns
---@param expected string  the body of each answer
---@return tests.Load
return function(server, width, paths, expected)
  local self = setmetatable({ server = server, paths = paths, expected = expected, begun = 0, open = 0, count = 0,
    failures = {} }, Load)
  for _ = 1, width do
    begin(self)
  end
  return self
end
