-- Fencing tokens: a master that was paused writes after it has lost leadership, and the write is rejected.
--
-- Run `zklua scripts/two_masters.lua ann` in one terminal, and the same with `bob` in another. Ann writes
-- to two disks once a second. Press Ctrl-Z there: when ann's session expires, bob becomes the master. Then
-- type `fg`: ann resumes in the middle of a step and writes, unaware of the change. The unfenced disk now has
-- ann's stale text instead of bob's. The fenced disk, which checks the token, has rejected the write.
local zk = require "zklua"

local name = arg and arg[1] or zk.hostname()
local c = assert(zk.connect({ session_timeout = 3 }))
local election = c:election("/demo/master", { id = name })

-- Disks know nothing of masters, and are no part of ZooKeeper; here two nodes stand for them. The
-- careful one keeps the token beside the text: `UPDATE ... WHERE token <= ?` in a database.
local function write(text, token)
  local disks, refused = assert(zk.connect()), nil
  local before = disks:get("/demo/careless")
  assert(disks:set("/demo/careless", text, { create = true }))
  assert(disks:update("/demo/careful", function(old)
    local newest = tonumber(old:match("^%d+")) or 0
    refused = token < newest and ("rejected it: token %d is older than %d"):format(token, newest)
    return not refused and ("%d %s"):format(token, text) or nil
  end, { create = true }))
  disks:close()
  print(("%s: overwrote %q; the fenced disk %s"):format(text, before or "",
    refused or "accepted it"))
end

while true do
  local term = election:latch()
  if not term then
    break -- Ctrl-C
  end
  print(("%s is the master, token %d"):format(name, term.token))
  local step = 0
  -- The work is to sleep. `term:sleep` would notice a loss, but no check helps against standing still
  -- between the check and the writing.
  while term:valid() and zk.sleep(1) do
    step = step + 1
    write(("%s, step %d"):format(name, step), term.token)
  end
  print(name .. " is no longer the master")
  term:release()
end
c:close()
