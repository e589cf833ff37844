-- `zklua server --ensemble`: what it tells somebody who wants to see how an ensemble works.
local uv = require("luv")
local ports = require("support.ports")
local program = require("support.program")
local read = require("support.file").read
local terminal = require("support.terminal")

describe("zklua server --ensemble #once", function()
  local dir, process

  before_each(function()
    dir = assert(uv.fs_mkdtemp((os.getenv("TMPDIR") or "/tmp") .. "/zklua-play-XXXXXX"))
  end)

  after_each(function()
    if process then
      process:kill("sigkill")
      process:finish()
      process = nil
    end
    os.execute("rm -rf '" .. dir .. "'")
  end)

  -- Ports for clients, members and elections follow the first one's.
  local function start(count, ...)
    local port = ports.reserve_playground(count)
    process = program.start({ program.zklua(), "server", "--ensemble", tostring(count), dir .. "/play\\tag",
      "--port", tostring(port), ... }, { stdin = true })
    return port
  end

  local function type_number(number)
    uv.write(process.input, number .. "\n")
  end

  it("says once who leads, and lets servers be killed and started", function()
    local port = start(3)
    local leader, servers = process:says("^server (%d) is the leader; clients connect to (%S+)\n")
    assert.equal(("127.0.0.1:%d,127.0.0.1:%d,127.0.0.1:%d"):format(port, port + 1, port + 2), servers)
    type_number(leader)
    process:says("server " .. leader .. " was killed; type " .. leader .. " and press Enter to restart it\n")
    local heir = process:says("\nserver (%d) is the leader\n")
    assert.not_equal(leader, heir)
    type_number(heir)
    process:says("no quorum: 1 of 3 servers running, 2 needed; no clients are served\n")
    type_number(leader)
    process:says("\nserver " .. leader .. " starts\n")
    process:says("\nserver %d is the leader\n.*\nserver %d is the leader\n")
    process:kill("sigint")
    local result = process:finish()
    assert.equal(0, result.code)
    assert.equal("", result.stderr)
    assert.is_truthy(uv.fs_stat(dir .. "/play\\tag/1/version-2")) -- a zoo.cfg reads \t as a tab
  end)

  it("tells step by step how the third of five comes to lead, and the way of a write #heavy", function()
    start(5, "--step", "--explain")
    process:says("server 5  FOLLOWING server 3\n")
    process:kill("sigint")
    local text = process:finish().stdout
    assert.matches("server 1 starts\nserver 1  LOOKING for a leader\nserver 1  voting for server 1, which has "
      .. "zxid 0x0\n"
      .. "\nserver 2 starts\n.*server 1  voting for server 2.*\nserver 3 starts\n.*server 1  voting for server 3", text)
    assert.matches("server 3  LEADING\n.*server 3 is the leader; .*\nserver 4 starts\n.*server 4  FOLLOWING server 3\n",
      text)
  end)

  it("tells the way of a write: what it is, who has it on disk, and when it is decided", function()
    local port = start(3, "--explain")
    local leader = process:says("\nserver (%d) is the leader; ")
    local client = program.run({ program.zklua(), "-s", "127.0.0.1:" .. port, "create", "-e", "/a server 1", "x" })
    assert.equal(0, client.code, client.stderr)
    client = program.run({ program.zklua(), "-s", "127.0.0.1:" .. port, "create", "/none/a" })
    assert.equal(1, client.code)
    local zxid = process:says("server " .. leader .. "  PROPOSAL (0x%x+) %(create /a server 1%) to %d")
    process:says("  PROPOSAL 0x%x+ %(a rejected write%) to %d.*%(closeSession 0x%x+%) to %d.*  COMMIT")
    -- The leader's own ACK is shown too. It follows the COMMIT if both followers' disks were faster.
    process:says("  ACK " .. zxid .. " from [%d, ]*" .. leader)
    process:kill("sigint")
    local text = process:finish().stdout
    local epoch = zxid:sub(3, -9) -- not 1 if another server began to lead before the last vote arrived
    assert.matches(("  PROPOSAL 0x%s00000001 %%(epoch %s begins%%) to %%d"):format(epoch, epoch), text)
    assert.matches("  PROPOSAL 0x%x+ %(createSession 0x%x+%) to %d", text)
    local before = text:sub(1, (text:find("COMMIT " .. zxid, 1, true)))
    local acks, count = {}, 0
    for list in before:gmatch("ACK " .. zxid .. " from ([%d, ]+)") do
      for number in list:gmatch("%d") do
        count = count + (acks[number] and 0 or 1)
        acks[number] = true
      end
    end
    assert.is_true(count >= 2, "a COMMIT before the ACKs of a quorum:\n" .. text)
    assert.matches("server " .. leader .. "  SNAP up to zxid 0x" .. epoch .. "00000000 for %d", text)
  end)

  it("with --step starts nobody before its turn, and so nobody twice #heavy", function()
    start(2, "--step")
    process:says("server 1  LOOKING")
    uv.write(process.input, "2\n")
    process:says("server 2 is the leader")
    assert.equal(1, select(2, process.stdout:gsub("server 2 starts", "")))
    process:kill("sigterm")
    assert.are.equal(0, process:finish().code)
  end)

  local function refuses(port, ...)
    local result = program.run({ program.zklua(), "server", "--ensemble", "3", dir .. "/play\\tag", "--port",
      tostring(port), ... })
    assert.equal(1, result.code)
    assert.equal("", result.stdout)
    return result.stderr
  end

  it("leaves an ensemble alone that runs in the same directory #heavy", function()
    start(3)
    process:says("server %d is the leader")
    local config = read(dir .. "/play\\tag/1/zoo.cfg")
    assert.matches("is in use by another `zklua server %-%-ensemble`", refuses(ports.reserve_playground(3)))
    assert.equal(config, read(dir .. "/play\\tag/1/zoo.cfg"))
  end)

  it("starts nobody where one of its ports is taken, and says which way out there is", function()
    local port = ports.reserve_playground(3)
    for _, taken in ipairs({ port + 2, port + 1 + 707, port + 1707 }) do
      local socket = uv.new_tcp()
      assert(socket:bind("127.0.0.1", taken))
      assert(socket:listen(1, function() end))
      assert.matches("127%.0%.0%.1:" .. taken .. " is in use: .*%-%-port", refuses(port))
      socket:close()
      uv.run("nowait")
    end
  end)

  it("makes no folders among somebody else's", function()
    assert(uv.fs_mkdir(dir .. "/play\\tag", 448))
    assert(uv.fs_mkdir(dir .. "/play\\tag/version-2", 448))
    assert.matches("contains other files", refuses(ports.reserve_playground(3)))
    assert.is_nil(uv.fs_stat(dir .. "/play\\tag/1"))
  end)

  it("tells also of one server alone where clients connect", function()
    local port = start(1)
    process:says("^server 1 is the leader; clients connect to 127%.0%.0%.1:" .. port .. "\n")
  end)

  it("calls its servers by their numbers, in the list of processes and in what they say of each other #heavy",
  function()
    start(3)
    process:says("server %d is the leader")
    local names = {}
    for pid in read(("/proc/%d/task/%d/children"):format(process.pid, process.pid)):gmatch("%d+") do
      names[#names + 1] = read("/proc/" .. pid .. "/cmdline"):match("^%Z+")
      if #names > 1 then
        uv.kill(tonumber(pid), "sigstop")
      end
    end
    assert.same({ "zklua server 1", "zklua server 2", "zklua server 3" }, names)
    process:says("server 1  no leader yet: 1 of 3 servers reachable; server 2: [%l ,]+; server 3: [%l ,]+\n")
  end)

  it("goes on in the background, where what is typed is for the shell #extra", function()
    local shell = terminal.start({ "/bin/bash", "--norc", "-i" }, { columns = 100 })
    shell:type(("%s server --ensemble 1 '%s' --port %d &\r"):format(program.zklua(), dir .. "/play\\tag",
      ports.reserve_playground(1)))
    shell:shows("server 1 is the leader")
    shell:type("1\r")
    shell:shows("command not found")
    shell:type("jobs; echo done $((6 * 7))\r")
    shell:shows("\ndone 42")
    assert.matches("Running", shell.screen)
    assert.is_nil(shell.screen:find("Stopped", 1, true))
    shell:type("kill %1; wait; exit\r")
    shell:finish()
  end)

  it("says what can be typed to whoever types something else", function()
    start(1)
    process:says("server 1 is the leader")
    for _, line in ipairs({ "2", "quit", "11", "1 2" }) do
      process.stdout = ""
      type_number(line)
      process:says("a number from 1 to 1 and press Enter")
    end
    assert.is_nil(process.stdout:find("killed"))
  end)

  it("starts also those again that somebody else has ended", function()
    start(1, "--explain")
    process:says("server 1 is the leader")
    for _, signal in ipairs({ "sigkill", "sigterm" }) do
      uv.kill(tonumber(read(("/proc/%d/task/%d/children"):format(process.pid, process.pid)):match("%d+")), signal)
      process:says("server 1 was killed; type 1 and press Enter to restart it\n")
      process.stdout = ""
      type_number(1)
      process:says("server 1 starts\nserver 1 is the leader\n")
    end
  end)

  it("takes its options in any order, and says what is wrong with one", function()
    local port = tostring(ports.reserve_playground(1))
    process = program.start({ program.zklua(), "server", "--port", port, "--step", "--ensemble", "1", dir })
    process:says("server 1 starts")
    for _, case in ipairs({
      { "takes the number of servers and a directory", "--step", "--ensemble", "3" },
      { "takes the number of servers and a directory", "--ensemble", "3", "--step" },
      { "takes the number of servers and a directory", "--ensemble", "3", "" },
      { "takes a number, not 'DIR'", "--ensemble", "DIR", "3" },
      { "takes a number from 1 to 9", "--ensemble", "10", dir },
      { "%-%-port takes a port number from 1 to 60000", "--ensemble", "3", dir, "--port" },
      { "%-%-port takes a port number from 1 to 60000", "--ensemble", "3", dir, "--port", port .. "x" },
      { "%-%-memory cannot be used with %-%-ensemble", "--ensemble", "3", dir, "--memory" },
    }) do
      local result = program.run({ program.zklua(), "server", (table.unpack or unpack)(case, 2) })
      assert.equal(2, result.code)
      assert.matches(case[1], result.stderr)
    end
  end)
end)
