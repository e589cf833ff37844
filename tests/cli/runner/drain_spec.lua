-- `drain` of `queue:each` and `tasks:work` in real processes that receive signals.
local child = require("support.child")
local commands = require("support.commands")
local patience = require("support.patience")
local program = require("support.program")
local zk = require("zklua")
local zkserver = require("support.zkserver")

-- A job runs until a node with the name of its item exists. Closing a handle shows that the signal has arrived.
local PRELUDE = [[
local zk = require "zklua"
local c = assert(zk.connect())
io.stdout:setvbuf("line")
local function job(item)
  print("started " .. item.data)
  while c:exists("/" .. item.data) == false do zk.sleep(0.01) end
end
local function each(seconds, fn, tasks)
  local queue = c:queue("/q")
  local close = queue.close
  function queue.close() print("closed") return close(queue) end
  local ok, _, code = queue:each(fn or job, { drain = seconds, tries = 5, tasks = tasks })
  print("returned " .. tostring(ok or code))
end
]]

for _, host in ipairs({ "zklua", child.INTERPRETER }) do
  describe("drain in " .. host .. (host == "zklua" and " #once" or " #heavy"), function()
    local c, queue, shell, worker

    before_each(function()
      shell = commands.new(zkserver.shared().connect_string .. zkserver.fresh_path("drain"))
      c = assert(zk.connect(shell.server))
      assert(c:ensure("/"))
      queue = c:queue("/q")
      assert(queue:put_all({ "a", "b", "c" }))
    end)

    after_each(function()
      worker:kill("sigkill")
      worker:finish()
      c:close()
      shell:close()
    end)

    local function start(code)
      worker = program.start({ host == "zklua" and program.zklua() or host, shell:file("worker.lua", PRELUDE .. code) },
        { stdin = true, detached = true,
          env = { ZKLUA_SERVER = shell.server, LUA_PATH = package.path, LUA_CPATH = package.cpath } })
    end

    local function terminate(code, after)
      start(code)
      worker:says(after or "started")
      worker:kill("sigterm")
    end

    local function finish_job(name)
      worker:says("closed")
      assert(c:create("/" .. name, ""))
    end

    -- `left` has the data and the counted attempts of each remaining item.
    local function expect(output, left)
      local result, found = worker:finish(), {}
      assert.matches(output, result.stdout)
      assert.same({ 0, host == "zklua" and 15 or 0 }, { result.code, result.signal }, result.stderr)
      for i = 1, queue:size() do
        local item = assert(queue:take(0))
        found[i] = item.data .. item.tries
      end
      assert.equal(left, table.concat(found, " "))
    end

    it("finishes the current items, takes no other, and then cancels the program", function()
      terminate("each(math.huge, job, 2) zk.sleep(3600)", "started.*started")
      finish_job("a")
      finish_job("b")
      expect("returned true", "c0")
    end)

    it("does not count a failure after the signal, which may have caused it", function()
      terminate([[each(3600, function(item) job(item) return nil, "the command was terminated" end)]])
      finish_job("a")
      expect("returned true", "a0 b0 c0")
    end)

    -- The event loop does not poll between the signal and the job's end.
    local SIGNALS = [[local uv = require "luv"
      local function signal() assert(c:exists("/")) uv.kill(uv.os_getpid(), "sigterm") end
      local function fails() signal() return nil, "terminated" end
    ]]

    it("does not count an item's failure while SIGTERM is unread", function()
      start(SIGNALS .. "each(3600, fails)")
      expect("returned true", "a0 b0 c0")
    end)

    it("does not count it either if another task reads the sockets directly meanwhile", function()
      start(SIGNALS .. [[each(3600, function()
        signal()
        zk.spawn(zk.runtime.scheduler.refresher.poll)
        return nil, "terminated"
      end)]])
      expect("returned true", "a0 b0 c0")
    end)

    it("does not count a task's failure while SIGTERM is unread", function()
      assert(c:tasks("/app"):submit("job"))
      start(SIGNALS .. [[c:tasks("/app"):work({ drain = 3600, settle = 0, handlers = { job = fails } })]])
      expect("", "a0 b0 c0")
      local task = assert(c:tasks("/app"):list())[1]
      assert.same({ "waiting", 0 }, { task.state, task.tries })
    end)

    it("does not lose a signal that is still unread when the work ends", function()
      start(SIGNALS .. [[zk.spawn(require("zklua.task.drain"), zk.runtime, 3600, function() end, signal):wait()
        print(zk.sleep(5))]])
      expect("CANCELLED", "a0 b0 c0")
    end)

    local ABORTS = [[local aborts = { "sh", "-c",
      'trap "exit 0" TERM; echo started >&2; while sleep 0.02 || :; do :; done' }
    ]]

    for _, scope in ipairs({ "service", "group" }) do
      it("requeues an item whose command aborts with status 0 at a SIGTERM to the whole " .. scope, function()
        start(ABORTS .. "each(3600, function() return zk.run(aborts) end)")
        worker:says("started", "stderr")
        worker:terminate(scope)
        expect("returned true", "a0 b0 c0")
      end)
    end

    it("does not complete a task whose command aborts with status 0 at a SIGTERM to the whole service", function()
      assert(c:tasks("/app"):submit("job"))
      start(ABORTS .. [[c:tasks("/app"):work({ drain = 3600, settle = 0, handlers = { job = aborts } })]])
      worker:says("started", "stderr")
      worker:terminate("service")
      expect("", "a0 b0 c0")
      local task = assert(c:tasks("/app"):list())[1]
      assert.same({ "waiting", 0 }, { task.state, task.tries })
    end)

    it("lets shielded code clean up afterwards", function()
      terminate([[each(3600) zk.shield(function() print("cleanup " .. c:create("/flushed", "")) end) zk.sleep(3600)]])
      finish_job("a")
      expect("cleanup /flushed", "b0 c0")
    end)

    it("requeues the item at the limit", function()
      terminate("each(0.05)")
      expect("returned CANCELLED", "a0 b0 c0")
    end)

    it("requeues the item at a second signal", function()
      terminate("each(3600)")
      worker:says("closed")
      zk.sleep(0.15) -- signals within 0.1 s count as one
      worker:kill("sigterm")
      expect("returned CANCELLED", "a0 b0 c0")
    end)

    it("lets a slower worker finish before the first one ends the program", function()
      terminate("each(3600, function(item) zk.spawn(each, 3600) job(item) end) c:close()", "started b")
      finish_job("a")
      patience.eventually(zk, function() return queue:size() == 2 end)
      finish_job("b")
      expect("returned true", "c0")
    end)

    it("ends a loop that ignores the result #heavy", function()
      terminate("while true do each(3600) end")
      finish_job("a")
      assert.matches("returned true\nreturned CANCELLED", worker:finish().stdout)
      assert.equal(2, queue:size())
    end)

    it("does not disturb a handler that blocks and computes #heavy", function()
      terminate([[each(3600, function() print("started") assert(io.read()) for _ = 1, 1e5 do end end)]])
      zk.sleep(0.3) -- without drain, the executable interrupts code after 0.2 s
      worker.input:write("line\n")
      expect("returned true", "b0 c0")
    end)

    it("leaves SIGTERM as it was after each has returned", function()
      terminate([[c:queue("/empty"):each(job, { drain = 3600, wait = 0 })
        print("started") zk.sleep(3600) print("cleanup")]])
      assert.equal(15, worker:finish().signal)
      assert.equal(host == "zklua", worker.stdout:find("cleanup") ~= nil)
    end)

    it("lets the command of a task finish, and starts no other task", function()
      local tasks, gate = c:tasks("/app"), shell:file("gate", "")
      assert(tasks:submit("job", gate))
      start([[local job = { "sh", "-c", 'gate=$(cat); echo started >&2; while [ -e "$gate" ]; do sleep 0.01; done' }
        local ok = c:tasks("/app"):work({ id = "w", drain = 3600, settle = 0, handlers = { job = job } })
        print("returned " .. tostring(ok))
        zk.sleep(3600)]])
      worker:says("started", "stderr")
      worker:kill("sigterm")
      patience.eventually(zk, function() return assert(c:get("/app/Workers/w")):find("tasks=0") end)
      assert(tasks:submit("job", gate))
      assert(os.remove(gate))
      expect("returned true", "a0 b0 c0")
      local list = assert(tasks:list())
      assert.same({ "done", "waiting", 0 }, { list[1].state, list[2].state, list[2].tries })
    end)

    if host == "zklua" then
      it("interrupts an endless computation at the limit #heavy", function()
        terminate([[each(0.05, function() print("started") while true do end end)]])
        assert.same({ 15, 3 }, { worker:finish().signal, (queue:size()) })
      end)

      it("does not replace the program's own handler", function()
        start([[require("luv").new_signal():start("sigterm", print) each(1)]])
        assert.matches("has its own handler", worker:finish().stderr)
      end)
    end
  end)
end
