-- A work queue: any number of producers and consumers, with each item processed by one consumer.
--
-- Run `zklua scripts/queue.lua take` in two terminals, then `zklua scripts/queue.lua put 10` in a
-- third. The consumers share the items. Kill a consumer while it processes an item: another consumer gets
-- that item. Without arguments, the script puts three items and then takes them.
local zk = require "zklua"

local role, count = arg and arg[1] or "both", tonumber(arg and arg[2]) or 3
local c = assert(zk.connect({ session_timeout = 6 }))
local queue = c:queue("/demo/queue")

local function put()
  for i = 1, count do
    local path = assert(queue:put(("letter %d of %s"):format(i, c:session().id)))
    print("put", path)
  end
end

local function take(patience)
  local ok, message = queue:each(function(item)
    print("took", item.path, item.data)
    assert(zk.sleep(1)) -- the work, which ends at once should the item no longer be ours
    print("done", item.path)
  end, { wait = patience })
  print(ok and "nothing more to do" or message)
end

if role == "put" then
  put()
elseif role == "take" then
  take(nil) -- waits for ever, without asking again and again
else
  local worker = zk.spawn(take, 2)
  put()
  worker:wait()
end
c:close()
