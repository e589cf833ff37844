-- When a command may start: only while its lease lasts, and on `local:` only after the processes of an earlier command.
local apache = require("support.apache")
local file = require("support.file")
local places = require("support.local")
local supervised = require("support.supervised")
local uv = require("luv")
local zkserver = require("support.zkserver")

local NOT_STARTED = "^zklua: [^\n]* was lost before the command started\n"

describe("the start of a command #once", function()
  local runs

  setup(function()
    runs = supervised.new()
  end)

  teardown(function()
    runs:remove()
  end)

  local function started_file()
    return file.read(runs.dir .. "/started")
  end

  local function first_node()
    return assert(runs.client:get("/p/" .. runs.client:children("/p")[1]))
  end

  local function assert_no_finished_work(run)
    if run.records_work then
      assert.is_false(runs:has_finished_work())
    end
  end

  -- A command that starts too late can be killed before it prints anything. Then the messages show the start.
  local function assert_not_started(run, code)
    local result = run:finish()
    assert.same({ code or 70, 0, "" }, { result.code, result.signal, result.stdout }, result.stderr)
    assert.matches(NOT_STARTED, result.stderr)
    assert.not_matches("ing the command", result.stderr)
    assert_no_finished_work(run)
  end

  -- `elect` does not exit, but runs its command in its next term.
  local function assert_started_in_next_term(run, seconds)
    local first = select(2, first_node()).czxid
    run:advance(seconds)
    local result = run:finish()
    assert.same({ 0, "zklua: election /p was lost before the command started\n" }, { result.code, result.stderr })
    assert.is_true(tonumber(result.stdout) > first)
  end

  describe("on a standalone server", function()
    before_each(function()
      runs:use(zkserver.shared())
    end)

    after_each(function()
      runs:reset()
    end)

    -- zklua stalls at its last step before the start. After 40 s the command would be due for SIGTERM.
    for _, seconds in ipairs({ 40, 61 }) do
      for _, words in ipairs(supervised.HOLDERS) do
        it(("is refused after a stall of %d s: %s"):format(seconds, words), function()
          local has_file = not words:find("^queue")
          local run = runs:start(words .. (has_file and " --started-file started" or ""), "echo $ZKLUA_TOKEN_DECIMAL",
            has_file and "started-file" or "environment")
          if words:find("^elect") then
            return assert_started_in_next_term(run, seconds)
          end
          run:advance(seconds)
          assert_not_started(run)
          assert.equal("", has_file and started_file() or "")
        end)
      end
    end

    it("is refused after a stall without --started-file too", function()
      local run = runs:start("lock /p", "echo never", "environment")
      run:advance(40)
      assert_not_started(run)
    end)

    it("happens after a stall that leaves some of the lease, with the token and id of the holder's node", function()
      local run = runs:start("lock /p --started-file started", "echo $ZKLUA_TOKEN_DECIMAL $ZKLUA_HOLDER",
        "started-file")
      local id, stat = first_node()
      run:advance(39.999)
      assert.same({ ("%d %s"):format(stat.czxid, id), "started\n" }, { run:prints("(.*)\n"), started_file() })
    end)

    it("is refused if zklua was killed while --started-file was still empty", function()
      local run = runs:start("lock /p --started-file started", "echo never", "started-file")
      run.front:kill("sigkill") -- which continues the keeper
      local result = run:finish()
      assert.same({ "", "" }, { result.stdout, started_file() })
      assert.matches("zklua was killed before the command started", result.stderr, 1, true)
    end)

    it("leaves --started-file empty if the program cannot be run", function()
      local result = runs:start("lock /p --started-file started -- ./absent", ""):finish()
      assert.same({ 127, "zklua: ./absent: command not found\n", "" }, { result.code, result.stderr, started_file() })
    end)
  end)

  -- There, a lease that is 35 s old is stale, and one that is 49 s old is too short to start with.
  describe("in an ensemble", function()
    local ensemble

    setup(function()
      ensemble = apache.ensemble(1, { command = zkserver.command, config = { standaloneEnabled = "false" } })
    end)

    teardown(function()
      ensemble:stop()
    end)

    before_each(function()
      runs:use(ensemble.servers[1])
    end)

    after_each(function()
      runs:reset()
    end)

    local function start_stale(seconds, words)
      local run = runs:start(words or "lock /p", "echo begun", "environment")
      runs.proxy:pause()
      run:advance(seconds)
      return run
    end

    it("waits for the renewal of a lease that is too short", function()
      local run = start_stale(49)
      run:advance(5)
      assert.same({ "", true }, { run.front.stdout, supervised.lives(run.keeper) })
      runs.proxy:resume()
      local result = run:finish()
      assert.same({ 0, "begun\n" }, { result.code, result.stdout }, result.stderr)
    end)

    it("is refused if that renewal does not come", function()
      local run = start_stale(49)
      run:advance(41)
      runs.proxy:stop()
      assert_not_started(run)
    end)

    it("is refused if a signal arrives during the wait for a renewal", function()
      local run = start_stale(35, "lock /p -- ./absent") -- an attempt to start that would print an error
      run.front:kill("sigterm")
      run:await(function() return runs.proxy.counts.close end)
      runs.proxy:resume()
      local result = run:finish()
      assert.same({ 15, "" }, { result.signal, result.stderr })
    end)
  end)

  describe("on local:", function()
    local place

    after_each(function()
      runs:reset()
      place:remove()
    end)

    before_each(function()
      place = places.new()
      runs:use(place.servers)
    end)

    -- The session ends with the keeper. The child lives until the front, which is stopped, can kill it.
    local function leave_child(words)
      local run = runs:start(words, "sleep 60 & echo $!; wait")
      local child = run:prints("(%d+)\n")
      local guard = run:guard()
      run:stop(run.front.pid)
      run:stop(run.keeper)
      uv.kill(guard, "sigkill")
      uv.kill(run.keeper, "sigkill")
      return run.front, child
    end

    local function start_waiting(words, script)
      local run = runs:start(words, script, "environment")
      run:wake()
      run:advance(1)
      run:expect(function() return run.front.stderr:find("waiting for the processes of an earlier command to exit") end)
      run.front.stderr = ""
      return run
    end

    local function check_alone(child)
      return ("grep -qs '^State:.[^ZX]' /proc/%s/status || echo alone"):format(child)
    end

    for _, words in ipairs({ "lock /p", "elect /p", "once /p", "queue take /q" }) do
      it("waits for the processes of a killed command: " .. words, function()
        local front, child = leave_child(words)
        local run = start_waiting(words, check_alone(child))
        assert.same({ true, "" }, { supervised.lives(child), run.front.stdout })
        front:kill("sigcont")
        assert.equal("alone\n", run:finish().stdout)
      end)
    end

    it("does not wait for a stopped front if the guard has killed those processes", function()
      local run = runs:start("lock /p", "sleep 60 & echo $!; wait")
      local child = run:prints("(%d+)\n")
      run:stop(run.front.pid)
      uv.kill(run.keeper, "sigkill")
      assert.equal("alone\n", runs:start("lock /p", check_alone(child)):finish().stdout)
    end)

    it("is refused if the lock is lost during that wait", function()
      leave_child("lock /p")
      local run = start_waiting("lock /p", "echo never")
      assert(runs.client:delete("/p/" .. runs.client:children("/p")[1]))
      assert_not_started(run)
    end)

    it("is refused if --timeout ends during that wait", function()
      leave_child("once /p")
      local run = start_waiting("once /p --timeout 3", "echo never")
      run:advance(2)
      assert_not_started(run, 124)
    end)

    for _, words in ipairs({ "elect /p", "once /p", "queue take -t 1 /q" }) do
      it("is refused if a signal arrives during that wait, and zklua exits by it: " .. words, function()
        leave_child((words:gsub(" %-t 1", "")))
        local run = start_waiting(words, "echo never")
        run.front:kill("sigterm")
        local result = run:finish()
        assert.same({ 15, "", "" }, { result.signal, result.stdout, result.stderr })
        assert_no_finished_work(run)
      end)
    end

    it("does not wait for a command under another lock or permit, or under none", function()
      for _, words in ipairs({ "lock /p", "lock /other", "semaphore /s 2", "semaphore /s 2", "watch -i /p" }) do
        runs:start(words, "echo begun; exec sleep 60"):prints("begun")
      end
    end)

    it("does not wait for the host lock of its own refused start", function()
      assert_started_in_next_term(runs:start("elect /p --started-file started", "echo $ZKLUA_TOKEN_DECIMAL",
        "started-file"), 40)
    end)
  end)
end)
