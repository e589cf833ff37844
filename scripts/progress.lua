-- Live progress bars: workers publish their progress, and any number of viewers watch it.
--
-- `zklua scripts/progress.lua` shows the bars; run it in as many terminals as you like. In others, start
-- workers with different names: `zklua scripts/progress.lua ann 20` works for 20 seconds. Stop a worker
-- with Ctrl-C or `kill -9`: its bar keeps its last value.
local zk = require "zklua"

local BASE, WIDTH = "/demo/progress", 40
local name, seconds = arg and arg[1], tonumber(arg and arg[2]) or 10
local c = assert(zk.connect({ session_timeout = 4 }))

local function work()
  -- It goes when we do. Our own of before a crash may still be there, and is waited for.
  local report = assert(c:member(BASE .. "/" .. name, "0"))
  for percent = 1, 100 do
    if not zk.sleep(seconds / 100) then
      return
    end
    report:set(tostring(percent))
  end
  print("done")
  zk.sleep(1) -- so that all see the last one: it goes with us
end

local function draw(rows)
  io.write("\27[H\27[J") -- a clean screen
  for _, row in ipairs(rows) do
    local full = math.floor(row.percent / 100 * WIDTH)
    print(("%-10s [%s%s] %3d %%  %s"):format(row.name, ("#"):rep(full), ("."):rep(WIDTH - full),
      row.percent, row.percent == 100 and "done" or row.gone and "has left" or ""))
  end
  print(#rows == 0 and "no workers" or "")
end

local function show()
  local rows = {}
  for change in c:cache(BASE):changes() do
    for _, node in ipairs(change.nodes or { change }) do -- at first all that are there
      local who = node.path:sub(2)
      if who ~= "" and not rows[who] then
        rows[who] = { name = who }
        table.insert(rows, rows[who])
      end
      if who ~= "" and node.data then
        rows[who].percent = math.floor(math.max(0, math.min(100, tonumber(node.data) or 0)))
        rows[who].gone = change.type == "removed"
      end
    end
    draw(rows)
  end
end

if name then work() else show() end
c:close()
