-- os.execute and io.popen in the executable: programs that wait for commands for longer than their session timeout.
local holder = require("support.holder")
local places = require("support.local")
local program = require("support.program")
local zkserver = require("support.zkserver")

local KEPT = "valid\twritten\n"
local LOST = "invalid\t%u+\n"

-- `work(hold)` is the function of a recipe, and the only thing that the session holds.
local WORK = [[
  held:release()
  local function work(hold)
    block()
    print(hold:valid())
  end
]]

-- A command that deletes the node of `held`.
local REMOVE = ([[
  local remove = ("'%s' -s %%s delete %%s; "):format(c.connection.endpoints[1], held._node.path)
]]):format(program.zklua())

-- A name, the program after holder.lua's prelude, and a pattern for its output.
local CASES = {
  { "keeps an acquired lock, without a warning", "block() report() block() report()", KEPT .. KEPT },
  { "keeps a lock under a function", WORK .. "assert(c:lock(path .. '/lock'):with(work))", "true\n" },
  { "keeps a permit", WORK .. "assert(c:semaphore(path .. '/s', { permits = 2 }):with(work))", "true\n" },
  { "keeps leadership", WORK .. "assert(c:election(path .. '/e'):campaign(work))", "true\n" },
  { "keeps a run of once", WORK .. "assert(c:once(path .. '/o', work))", "true\n" },
  { "keeps an item of a partition", WORK .. [[
    local shards = c:partition(path .. "/p", { "a" }, { settle = 0 })
    assert(shards:each(function(_, hold) work(hold) shards:close() end))]], "true\n" },
  { "keeps a distributed task", WORK .. [[
    local tasks = c:tasks(path .. "/t")
    zk.spawn(tasks.work, tasks, { handlers = { job = function() block() return "done" end } })
    print(assert(tasks:result(assert(tasks:submit("job", "")))))]], "done\n" },
  { "keeps the items of a worker with several tasks", WORK .. [[
    local queue = c:queue(path .. "/q")
    assert(queue:put_all({ "a", "b" }))
    assert(queue:each(work, { tasks = 2, wait = 0 }))]], "true\ntrue\n", options = "timeout = 4" },
  { "keeps the lock of each of several clients", [[
    local other = assert(assert(zk.connect(c.connection.endpoints, options)):lock(path .. "/other"):acquire())
    block()
    assert(other:valid() and other:create(path .. "/second"))
    report()]], KEPT },
  { "keeps a lock on local:", "block() report()", KEPT, is_local = true },
  { "keeps a lock through many short commands", [[
    local ends = zk.now() + 6
    repeat os.execute("sleep 0.02") until zk.now() > ends
    report()]], KEPT },
  { "keeps a lock where a task cannot wait", [[
    string.gsub("ab", ".", function() os.execute("sleep 3") end)
    report()]], KEPT },
  { "keeps a child of zk.run that was started before", [[
    assert(held:with(function()
      return zk.group(function(group)
        local child = group:spawn(zk.run, { "sleep", "7" })
        zk.sleep(0.2)
        block()
        print(select(2, child:wait()).code)
      end)
    end))]], "0\n" },
  { "keeps a lock while a pipe is read", "io.popen('sleep 6'):read('a') report()", KEPT },
  { "keeps a lock in the lines of a pipe", "for _ in io.popen('echo; sleep 6'):lines() do end report()", KEPT },
  { "keeps a lock while a pipe is written",
    "io.popen('sleep 6; cat >/dev/null', 'w'):write(('x'):rep(1e6)) report()", KEPT },
  { "keeps a lock while pipes are closed", [[
    io.popen("sleep 6"):close()
    io.close(io.popen("sleep 6"))
    report()]], KEPT },
  { "keeps a lock while a variable's pipe is closed", "do local _ <close> = io.popen('sleep 6') end report()", KEPT },
  { "leaves a polled value up to date", [[
    assert(c:create(path .. "/data", "old"))
    local live = assert(c:live(path .. "/data"))
    block()
    elsewhere(("c:set('%s/data', 'new')"):format(path))
    repeat os.execute("sleep 0.1") until live.data == "new"
    report()]], KEPT },
  { "does not count as a wait of zk.timeout", "print(zk.timeout(1, block)) report()", "true\n" .. KEPT },
  { "lets no other task run before it returns", [[
    local task = zk.spawn(function() end)
    block()
    print(task:done(), c.connection.state, (task:wait()))]], "false\tconnected\ttrue\n" },
  { "counts the time until a takeover from its own start", [[
    local stream = assert(c:watch(path .. "/data"))
    zk.sleep(2.7)
    elsewhere(("c:create('%s/data') zk.sleep(5.3)"):format(path))
    print(stream:next().type, attaches())]], "created\t1\n", options = "session_timeout = 9" },
  { "does not reconnect well before a grace", [[
    assert(held:with(function() os.execute("sleep 4.5") zk.sleep(0.1) end))
    print(attaches())]], "1\n", options = "session_timeout = 12, grace = 4" },
  { "does not reconnect between short commands", [[
    for _ = 1, 12 do os.execute("sleep 0.5") end
    print(attaches())]], "1\n", options = "session_timeout = 6" },
  { "shows that the node was deleted meanwhile", REMOVE .. [[
    os.execute(remove .. "sleep 0.3")
    for _ = 1, 10 do if held:valid() then os.execute("sleep 0.3") end end
    print(held:valid(), held.lost:is_set())]], "false\ttrue\n", options = "session_timeout = 18" },
  { "shows that the node was deleted, also after a takeover", REMOVE .. [[
    os.execute(remove .. "sleep 6")
    print(held:valid())]], "false\n" },
  { "sends a background release first", [[
    local first = assert(c:lock(path .. "/first"):acquire())
    string.gsub("x", ".", function() first:release() end)
    elsewhere(("print(c:lock('%s/first'):acquire(5) ~= nil)"):format(path))]], "true\n" },
  { "runs no luv callback without a takeover", [[
    local has_run = false
    require("luv").new_timer():start(0, 0, function() has_run = true end)
    os.execute("sleep 2")
    print(has_run)]], "false\n", options = "session_timeout = 18" },
  { "keeps a lock that is acquired between two reads of a pipe", [[
    held:release()
    local pipe = io.popen("echo; sleep 6")
    pipe:read()
    held = assert(c:lock(path .. "/lock"):acquire())
    pipe:read()
    report()]], KEPT },
  { "loses a lock in other blocking code after an error of a pipe", [[
    local pipe = io.popen("true")
    pcall(pipe.read, pipe, "?")
    require("luv").sleep(7000)
    report()]], LOST .. ".*" },
  { "runs to its end if the session is lost, and also after LOST", [[
    c.connection.options.log = function() end
    print((select(3, held:with(function()
      local session = c:session()
      elsewhere(("assert(zk.connect({ session = { id = %q, password = %q } })):close() zk.sleep(5) print('end')")
        :format(session.id, session.password))
      print(held:valid(), (select(3, zk.sleep(30))), os.execute("exit 3"))
    end))))]], "end\nfalse\tLOST\tnil\texit\t3\nLOST\n" },
  { "loses a lock in other blocking code", "os.execute('sleep 3') require('luv').sleep(7000) report()",
    LOST .. "zklua: [^\n]* blocked the event loop for 7%.%d s[^\n]*set max_block in zk.connect\n.*" },
  { "loses a lock while another kind of file is read", [[
    local fifo = os.tmpname()
    os.remove(fifo)
    assert(io.popen(("mkfifo %s; (sleep 6; rm %s) >%s &"):format(fifo, fifo, fifo)):close())
    assert(io.open(fifo)):read("a")
    report()]], LOST .. ".*" },
  { "loses a lock after max_block", "os.execute('sleep 7') report()", LOST .. "[^\n]*raise max_block\n.*",
    options = "max_block = 1" },
  { "loses a lock with max_block = false", "block() report()", LOST .. ".*", options = "max_block = false" },
  { "does not keep a session without a hold", "held:release() block() print(c.connection.session:valid())",
    "false\n.*" },
}

describe("a shell command in the executable #once", function()
  describe("that outlasts the session timeout", function()
    local place

    setup(function()
      place = places.new()
      for _, case in ipairs(CASES) do -- they run at the same time, since they mostly sleep
        case.started = holder.start(case.is_local and place.servers or zkserver.shared().connect_string,
          "print('started') " .. case[2], { executable = true, options = "max_block = nil, " .. (case.options or "") })
        case.started:says("started")
      end
    end)

    teardown(function()
      place:remove()
    end)

    for _, case in ipairs(CASES) do
      it(case[1], function()
        assert.matches("^started\n" .. case[3] .. "$", holder.output(case.started))
      end)
    end
  end)

  it("leaves the methods of files in a table, with the errors that they have in Lua", function()
    local code = [[
      local reader, writer = io.popen("echo"), io.popen("cat", "w")
      getmetatable(io.stdout).__index.greet = function() return "hello" end
      print(reader:greet(), io.stdout:greet())
      for _, call in ipairs({
        function() writer:write("", {}) end,
        function() writer.write() end,
        function() reader:read("?") end,
        function() reader.read(reader, {}) end,
        function() for _ in reader:lines("?") do end end,
        function() for _ in writer:lines() do end end,
        function() io.stdin:read("?") end,
        function() io.close(1) end,
        function() local run = os.execute run({}) end,
      }) do
        print((select(2, pcall(call)):match(":(%d+: .*)")))
      end]]
    assert.equal(program.run({ "lua5.4", "-e", code }).stdout, program.run({ program.zklua(), "-e", code }).stdout)
  end)

  it("runs almost no Lua code for a line of a pipe", function()
    local started = holder.start(zkserver.shared().connect_string, [[
      local reader, writer, count = io.popen("seq 50000"), io.popen("cat >/dev/null", "w"), 0
      debug.sethook(function() count = count + 1000 end, "", 1000)
      for line in reader:lines() do writer:write(line) end
      print(count / 50000 < 50)]], { executable = true, options = "max_block = nil" })
    assert.equal("true\n", holder.output(started))
  end)

  it("has the streams, parent, results and errors that it has in Lua", function()
    local started = holder.start(zkserver.shared().connect_string, [[
      print(os.execute(("read line; echo $line; echo error >&2; test $PPID = %d"):format(require("luv").os_getpid())))
      print(os.execute("kill -INT $PPID $$"))
      print(os.execute())
      local pipe = io.popen("echo one; echo two; exit 4")
      print(io.type(pipe), pipe:read("l"), pipe:lines("L")(), pipe:close())
      for _, call in ipairs({
        function() os.execute({}) end,
        function() io.popen("true", "?") end,
        function() pipe:read() end,
        function() pipe:lines() end,
        function() io.close(pipe) end,
        function() io.stdout:write({}) end,
      }) do
        print((select(2, pcall(call)):match("^%(%-e%):%d+: (.*)")))
      end]], { executable = true, options = "max_block = nil" })
    started.input:write("input\n")
    assert.equal(table.concat({
      "input", "true\texit\t0", "nil\tsignal\t2", "true", "file\tone\ttwo\n\tnil\texit\t4",
      "bad argument #1 to 'execute' (string expected, got table)", "bad argument #2 to 'popen' (invalid mode)",
      "attempt to use a closed file", "attempt to use a closed file", "attempt to use a closed file",
      "bad argument #1 to 'write' (string expected, got table)", "error\n",
    }, "\n"), holder.output(started))
  end)
end)
