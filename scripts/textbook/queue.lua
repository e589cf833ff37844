-- The textbook FIFO queue: put creates a sequential node, and take deletes the lowest one.
--
-- Run `zklua scripts/textbook/queue.lua take` in two terminals, and `... queue.lua put 10` in a third.
-- Without arguments, the script puts three items and then takes items until none comes for 2 seconds.
-- Left out, and handled by c:queue: leases (here an item is lost if its consumer dies or its session expires
-- while it takes the item), priorities, delays, dead letters, and a large backlog.
local zk = require "zklua"

---@type fun(c: zklua.Client, path: string, data: string): string|nil, ...
local function put(c, path, data) -- with `repeatable`, a lost reply neither loses nor duplicates the item
  return c:create(path .. "/item-", data, { sequential = true, parents = true, repeatable = true })
end

---@type fun(c: zklua.Client, path: string, seconds: number): string|nil, ...
local function take(c, path, seconds)
  local limits = { deadline = zk.now() + seconds }
  while true do
    local names, message = c:retry(c.children, c, path) -- sorted, so the oldest item is first
    if not names then return nil, message end
    for _, name in ipairs(names) do
      local deleted
      local data, why, code = c:get(path .. "/" .. name)
      if data then -- only one consumer's delete succeeds, and that consumer owns the item
        deleted, why, code = c:delete(path .. "/" .. name, { repeatable = true })
      end
      if deleted then return data, name end
      if code ~= "NONODE" then return nil, why end -- NONODE: another consumer was faster
    end
    local ok, why, code = c:wait_until(limits, function(read) return (read:children(path) or {})[1] end)
    if not ok then return nil, code == "TIMEOUT" and "no more items" or why end
  end
end

local role, count = arg[1] or "both", tonumber(arg[2]) or 3
assert(role == "put" or role == "take" or role == "both", "the first argument must be put, take or both")
local c = assert(zk.connect({ session_timeout = 6, timeout = 60 }))
assert(c:retry(c.ensure, c, "/textbook/queue"))
for i = 1, role == "take" and 0 or count do
  local data = ("job %d of %s"):format(i, c:session().id)
  local path, message = put(c, "/textbook/queue", data)
  print(path and "put " .. data or message)
end
while role ~= "put" do
  local data, name = take(c, "/textbook/queue", role == "take" and math.huge or 2)
  print(data and ("took %s: %s"):format(name, data) or name)
  if not (data and zk.sleep(0.5)) then break end -- the work
end
c:close()
