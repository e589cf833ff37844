--- How long it takes from typing `zklua page` until one sees who holds what, in a browser that is open already; and
--- what a page that somebody has left open costs the server.
---
---   lua5.4 bench/page.lua [ROUNDS]
---
--- The server has 10,000 nodes and 100 locks, each with a holder and one that waits. Prints medians in milliseconds;
--- and requests and bytes a second for each view, which is what the server has read and written in ten seconds more
--- than in ten without the page. The last two are of servers with 50 locks that somebody holds and nothing else: one
--- where nobody writes, and one where somebody writes another node each second.
if arg[1] == "--help" then
  io.write([=[
usage: lua5.4 bench/page.lua [ROUNDS [times]]

Measures how soon the web UI shows 100 locks among 10,000 nodes, and what each open view costs the server.
ROUNDS defaults to 20. With `times`, it leaves out the costs of the views.
]=])
  return
end

local root = (arg[0]:match("^(.*)bench/[^/]*$") or "./")
package.path = ("%slua/?.lua;%slua/?/init.lua;%stests/?.lua;"):format(root, root, root) .. package.path
package.cpath = root .. "build/release/lua5.4/?.so;" .. package.cpath

local browsers = require("support.browser")
local program = require("support.program")
local uv = require("luv")
local visitors = require("support.visitor")
local zkserver = require("support.zkserver")

local rounds = tonumber(arg[1] or 20)
local LOCKS, WATCHED_S = 100, 10
local SETTLED_S = 20 -- from opening a view: what the first looks cost is another thing

local WORLD = [[
  local holds, waits = zk.connect({ id = "holds" }), zk.connect({ id = "waits" })
  assert(holds:create("/app"))
  for thousand = 0, 9 do
    local all = holds:transaction()
    for i = 0, 999 do
      all:create(("/app/%d%03d"):format(thousand, i), ("x"):rep(100))
    end
    assert(all:commit())
  end
  for i = 1, 100 do
    assert(holds:lock("/locks/" .. i):acquire())
    zk.spawn(function() return waits:lock("/locks/" .. i):acquire() end)
  end
  while #waits:children("/locks/100") < 2 do
    zk.sleep(0.01)
  end
  print("ready")
  io.stdout:flush()
  zk.event():wait()]]

local QUIET = [[
  local holds = zk.connect()
  assert(holds:create("/app"))
  for i = 1, 50 do
    assert(holds:lock("/locks/" .. i):acquire())
  end
  print("ready")
  io.stdout:flush()
]]
local WRITTEN = QUIET .. [[ while zk.sleep(1) do assert(holds:set("/app", "x")) end]]
QUIET = QUIET .. "zk.event():wait()"

-- Remembers when all locks were to be seen: after the picture that has them.
local WATCH = [[
  new MutationObserver((_, observer) => {
    if (document.querySelectorAll(".thing").length >= %d) {
      observer.disconnect();
      requestAnimationFrame(() => setTimeout(() => { window.seen = performance.timeOrigin + performance.now(); }));
    }
  }).observe(document, { childList: true, subtree: true });]]

local function now_ms()
  local seconds, microseconds = uv.gettimeofday()
  return seconds * 1000 + microseconds / 1000
end

local function median(list)
  table.sort(list)
  return list[math.ceil(#list / 2)]
end

local function first_look(browser, server)
  local began = now_ms()
  local page = visitors.start({ "-s", server.connect_string })
  local listens = now_ms() - began
  browser:run("location.assign(arguments[0])", page:address())
  local seen = browser:wait("all locks", function()
    return browser:run("return window.seen")
  end) - began
  browser:open("about:blank")
  page:stop()
  return listens, seen
end

local function times(browser, server)
  browser:command("Page.addScriptToEvaluateOnNewDocument", { source = WATCH:format(LOCKS) })
  local listens, seen = {}, {}
  for i = 1, rounds do
    listens[i], seen[i] = first_look(browser, server)
  end
  print("| from `zklua page` until | median ms | least ms |\n|---|---|---|")
  print(("| it listens | %.0f | %.0f |"):format(median(listens), listens[1]))
  print(("| all is to be seen | %.0f | %.0f |"):format(median(seen), seen[1]))
end

-- What the server has been asked, and the bytes that it has read and written.
local function traffic(server)
  local file = assert(io.open(("/proc/%d/io"):format(server.pid)))
  local read, written = file:read("*a"):match("rchar: (%d+)\nwchar: (%d+)")
  file:close()
  return tonumber(server:metrics().packets_received), read + written
end

local function load_of(server)
  local requests, bytes = traffic(server)
  uv.sleep(WATCHED_S * 1000)
  local more_requests, more_bytes = traffic(server)
  return (more_requests - requests) / WATCHED_S, (more_bytes - bytes) / WATCHED_S
end

local function costs(browser, server, views)
  local own_requests, own_bytes = load_of(server)
  local page = visitors.start({ "-s", server.connect_string })
  print("\n| open at | requests/s | bytes/s |\n|---|---|---|")
  for _, view in ipairs(views) do
    browser:open(view == "nowhere" and "about:blank" or page:address("#/" .. view))
    uv.sleep(SETTLED_S * 1000)
    local requests, bytes = load_of(server)
    print(("| %s | %.1f | %.0f |"):format(view, requests - own_requests, bytes - own_bytes))
  end
  page:stop()
end

-- Calls measure(browser, server, ...) while this goes on at a server of its own.
local function at(script, browser, measure, ...)
  local server = zkserver.start()
  local world = program.start({ "setpriv", "--pdeathsig", "KILL", program.zklua(), "-e", script },
    { env = { ZKLUA_SERVER = server.connect_string } })
  world:says("ready\n")
  measure(browser, server, ...)
  world:kill("sigkill")
  world:finish()
  server:stop()
end

local function main()
  local browser = browsers.start()
  at(WORLD, browser, times)
  if arg[2] ~= "times" then
    at(WORLD, browser, costs, { "nowhere", "held", "servers", "sessions", "tree", "largest" })
    at(QUIET, browser, costs, { "held" })
    at(WRITTEN, browser, costs, { "held" })
  end
  browser:stop()
end

local ok, message = xpcall(main, debug.traceback)
if not ok then
  io.stderr:write(message, "\n")
  os.exit(1, false) -- the server ends with us
end
