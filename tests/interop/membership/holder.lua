--- zklua holder.lua KIND PATH [GRACE]: works under the lock or election at PATH until it loses it; see workers.py.
--- zklua holder.lua acquire PATH...: takes each of them as early as any client can, and keeps it.
local uv = require("luv")
local zk = require("zklua")

local kind, path, grace = arg[1], arg[2], tonumber(arg[3])
local BLOCK_SECONDS = 3600
local c = assert(zk.connect({ timeout = 60, max_block = kind:find("^blocked") and 2 * BLOCK_SECONDS or nil }))
io.stdout:setvbuf("line")

local function report(event, subject, time)
  print(("%s %s %.6f"):format(event, subject, time or zk.now()))
end

local function wait(held)
  report("start", path)
  held:sleep(math.huge)
  if grace then
    zk.shield(zk.sleep, 0.9 * grace)
  end
  report("stop", path)
end

local function run_child()
  zk.run({ "bash", "tests/interop/membership/stubborn.sh", path }, { stdout = "inherit" })
end

local work = { with = wait, campaign = wait, grace = wait, child = run_child }

function work.blocked_child()
  zk.group(function(g)
    g:spawn(run_child)
    zk.sleep(0.01)
    uv.sleep(1000 * BLOCK_SECONDS)
  end)
end

function work.blocked_valid(held)
  report("start", path)
  local valid_at = zk.now()
  repeat
    uv.sleep(50)
    local now = zk.now()
    valid_at = held:valid() and now or valid_at
  until valid_at ~= now
  report("stop", path, valid_at)
end

if kind == "acquire" then
  zk.group(function(g)
    for i = 2, #arg do
      g:spawn(function()
        local held = assert(arg[i]:find("^/campaign") and c:election(arg[i]):latch() or c:lock(arg[i]):acquire())
        report("start", arg[i])
        held:sleep(math.huge)
      end)
    end
  end)
elseif kind == "campaign" then
  c:election(path):campaign(work[kind])
else
  c:lock(path, { grace = grace }):with(work[kind])
end
