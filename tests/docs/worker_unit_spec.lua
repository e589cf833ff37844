-- The systemd unit of the queue guide. Its ExecStart runs with the signals that systemd would send.
local check = dofile("tools/check_docs.lua")
local company = require("support.company")
local ports = require("support.ports")
local program = require("support.program")

describe("the queue guide's systemd unit #once", function()
  local us = company.for_each(before_each, after_each)
  local unit = {}
  for key, value in check.read_file("docs/developing/queues.md"):match("```ini(.-)```"):gmatch("\n(%a+)=([^\n]*)") do
    unit[key] = value
  end

  -- Starts ExecStart with another command. `options` are added before its arguments.
  local function start(servers, options, command)
    local line = unit.ExecStart:gsub("^zklua", '"$0" ' .. options):gsub(" %-%- .*", " -- ")
    local worker = program.start({ "sh", "-c", "exec " .. line .. command, program.zklua() },
      { env = { [unit.Environment:match("^[%u_]+")] = servers } })
    finally(function() worker:kill("sigkill") end)
    return worker
  end

  local function is_restarted(result)
    return unit.Restart == "always" and not unit.RestartPreventExitStatus:find("%f[%d]" .. result.code .. "%f[%D]")
  end

  it("outlasts a failed item, and at a stop finishes the current item and takes no other", function()
    local queue = us:client():queue("/outbox")
    assert(queue:put_all({ "bad", "slow", "next" }))
    local worker = start(us:connect_string(), "",
      [[sh -c '[ "$(cat)" = bad ] && exit 127; trap "exit 0" USR1; echo "pid $$"; while :; do sleep 0.1; done']])
    local pid = tonumber(worker:says("pid (%d+)\n"))
    assert.equal("mixed", unit.KillMode) -- so only the main process gets these signals
    worker:kill("sigterm")
    worker:kill("sigcont")
    local drain = worker:says("waiting up to (%d+) s", "stderr")
    assert.equal(drain + 15, tonumber(unit.TimeoutStopSec))
    assert(require("luv").kill(pid, "sigusr1"))
    local result = worker:finish()
    assert.equal(15, result.signal, result.stderr)
    assert.equal(("pid %d\n"):format(pid), result.stdout)
    assert.equal(2, queue:size())
  end)

  it("stops before a server on its host", function()
    assert.matches(" zklua-server.service zookeeper.service", unit.After, 1, true)
  end)

  it("has the KillMode that the help of each command with a child names", function()
    for _, command in ipairs({ "lock", "elect", "member", "queue", "register" }) do
      assert.matches("KillMode=" .. unit.KillMode, program.run({ program.zklua(), "help", command }).stdout)
    end
  end)

  it("is restarted if ZooKeeper is down at boot", function()
    local result = start("127.0.0.1:" .. ports.reserve(1)[1], "-timeout 500", "cat"):finish()
    assert.equal(69, result.code, result.stderr)
    assert.is_true(is_restarted(result))
  end)

  it("is not restarted if its command is missing, and keeps the item", function()
    local queue = us:client():queue("/outbox")
    assert(queue:put("letter"))
    local result = start(us:connect_string(), "", "/nonexistent/send-mail"):finish()
    assert.equal(127, result.code, result.stderr)
    assert.is_false(is_restarted(result))
    assert.equal(1, queue:size())
  end)
end)
