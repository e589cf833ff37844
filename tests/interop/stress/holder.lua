-- A holder process of the stress test: zklua holder.lua NAME ROOT LOG SESSION_TIMEOUT
--
-- It runs a function under every recipe at once. Each function starts a process, and works until a wait fails. With a
-- number in ZKLUA_GRACE it then steps down inside zk.shield. activity.lua reads the lines that it appends to LOG.
local uv = require "luv"
local zk = require "zklua"

local NAME, ROOT, LOG, SESSION_TIMEOUT = arg[1], arg[2], arg[3], tonumber(arg[4])
local STEP_DOWN = (tonumber(os.getenv("ZKLUA_GRACE")) or 0) / 4
local STEP = 0.05 -- seconds
local PAUSE_MIN = 0.1 -- seconds without a turn that count as a pause
local IS_WRITER = NAME:find("1$") ~= nil

local log = assert(io.open(LOG, "a"))
log:setvbuf("line")
local c = assert(zk.connect({ session_timeout = SESSION_TIMEOUT, timeout = 600, log = function() end }))

local function now()
  return uv.hrtime() / 1e9
end

local function record(kind, subject, token, from, to)
  log:write(("%s %s %s %s %.6f %.6f\n"):format(kind, NAME, subject, token, from, to))
end

-- A script whose child does the work. A stubborn child ignores SIGTERM.
local function command(subject, is_stubborn)
  return { "sh", "-c", '"$@" >/dev/null 2>&1 & wait', "sh", "lua5.4", "tests/interop/stress/child.lua", NAME, subject,
    LOG, is_stubborn and "stubborn" or nil }
end

-- The function for `subject`. It calls `nested`, if given, in place of its own steps.
local function work(subject, nested)
  return function(held)
    local began, token = now(), held.token_text
    zk.group(function(group)
      group:spawn(zk.run, command(subject, subject == "lock"), { env = { ZKLUA_TOKEN = token } })
      local before = began -- a wait that succeeds proves that the hold was valid when the wait began
      while zk.sleep(STEP) do
        record("work", subject, token, began, before)
        before = now()
        if nested then
          nested()
        end
      end
      assert(zk.shield(zk.sleep, STEP_DOWN))
      record("function", subject, token, began, now())
    end)
    return nil, "it was stopped"
  end
end

local function work_on_tasks(subject, handler)
  c:tasks(ROOT .. "/" .. subject):work({ id = NAME, handlers = { job = handler }, tries = 1000, settle = 0.1,
    pause = 0.1 })
end

local RECIPES = {
  function() c:lock(ROOT .. "/lock"):with(work("lock")) end,
  function() c:multilock({ ROOT .. "/a", ROOT .. "/b" }):with(work("multilock")) end,
  function() c:semaphore(ROOT .. "/semaphore", { permits = 3 }):with({ count = 2 }, work("semaphore")) end,
  function() c:once(ROOT .. "/once", { tries = 1000 }, work("once")) end,
  function() c:share(ROOT .. "/share", work("share")) end,
  function() c:queue(ROOT .. "/queue"):each(work("queue"), { pause = 0.1 }) end,
  function() work_on_tasks("handler", function(task) return work("handler")(task.held) end) end,
  function() work_on_tasks("command", command("command", true)) end,
  function()
    local journal = c:journal(ROOT .. "/journal")
    if journal:append("entry") then
      journal:each("reader", function() -- it is not given its hold
        work("journal")({ token_text = "-" })
        return true
      end)
    end
  end,
  function()
    local lock = c:rwlock(ROOT .. "/rwlock", { id = NAME })
    lock[IS_WRITER and "write" or "read"](lock):with(work("rwlock"))
  end,
  function()
    c:partition(ROOT .. "/partition", { "item" }, { id = NAME, settle = 0.1 }):each(function(_, held)
      work("partition", function() c:once(ROOT .. "/nested-once", { tries = 1000 }, work("nested-once")) end)(held)
    end)
  end,
  function()
    c:election(ROOT .. "/campaign", { id = NAME }):campaign(work("campaign", function()
      c:lock(ROOT .. "/nested-lock"):with(work("nested-lock"))
    end))
  end,
}

zk.group(function(group)
  for _, recipe in ipairs(RECIPES) do
    group:spawn(function()
      repeat
        recipe()
      until not zk.sleep(STEP)
    end)
  end
  local before = now()
  while zk.sleep(PAUSE_MIN / 4) do -- SIGSTOP pauses it, and so can a busy machine
    local after = now()
    if after - before > PAUSE_MIN then
      record("pause", "-", "-", before, after)
    end
    before = after
  end
end)
