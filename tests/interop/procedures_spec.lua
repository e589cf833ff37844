-- Follows the pages on backup, corruption and rolling upgrades with zklua servers, using the pages' own commands.
local check = dofile("tools/check_docs.lua")
local file = require("support.file")
local machines = require("support.machines")
local program = require("support.program")
local uv = require("luv")
local Writer = require("support.writer")

-- The blocks of a page by the last word of their fence.
local function blocks_of(name)
  local blocks = {}
  for _, block in ipairs(check.fences(check.read_file("docs/operating/" .. name .. ".md"))) do
    blocks[block.fence:match("(%S*)$")] = block.code
  end
  return blocks
end

describe("the procedure #once", function()
  local backup, corruption, upgrade = blocks_of("backup"), blocks_of("corruption"), blocks_of("rolling-upgrade")
  local all, writer

  -- Starts a standalone server, or an ensemble of three. Returns the standalone server or the leader.
  local function start(count, settings)
    local config = blocks_of("ensemble")["zoo.cfg"]
    all = machines.new(count)
    for i, machine in ipairs(all) do
      machine:configure(machine:lead((count == 1 and config:gsub("server%.[^\n]*\n", "") or config)
        .. "clientPortAddress=127.0.0.1\npreAllocSize=64\n" .. (settings or "")))
      machine:type(("mkdir /usr/local/bin\nln -s %s /usr/local/bin/zklua\necho %d > /var/lib/zookeeper/myid")
        :format(program.zklua(), i))
      machine:type(backup.start)
    end
    if count > 1 then
      return all:wait(count)
    end
    all[1].server:says("serving at", "stderr")
    return all[1]
  end

  local function start_writer(servers)
    writer = Writer.start(all:lead(servers))
    writer:wait(10)
  end

  local function client(machine, command)
    return machine:type(("zklua -s %s %s"):format(machine.name, command))
  end

  local function root_nodes(machine)
    return client(machine, [[-e 'local c = zk.connect() assert(c:sync("/")) local names = c:children("/") ]]
      .. [[table.sort(names) io.write(table.concat(names, " "))']])
  end

  after_each(function()
    if writer then
      writer:stop()
      writer = nil
    end
    all:finish()
  end)

  describe("for backup and restore", function()
    -- Backs up while a client writes, then creates /later. Returns the number of writes that the backup must have.
    local function back_up(machine, commands)
      start_writer(machine.name)
      local count = writer:count()
      local before = machine:type((backup.zxid:gsub("zk1", machine.name))):match(" 0x(%x+)")
      machine:type(commands)
      writer:stop()
      local after = machine:type(backup.verify):match("zxid 0x(%x+), %d+ nodes[^\n]*\n$")
      assert.is_true(tonumber(after, 16) >= tonumber(before, 16))
      client(machine, "create /later")
      return count
    end

    for name, case in pairs({
      ["one directory"] = { copy = backup.copy .. backup.backup, restore = backup.restore },
      ["a dataLogDir"] = { copy = backup.copyboth, restore = backup.restore .. backup.restorelogs,
        settings = "dataLogDir=/var/lib/zookeeper-logs\n" },
    }) do
      it("restores a standalone server with " .. name, function()
        local server = start(1, case.settings)
        local count = back_up(server, case.copy)
        server:type(backup.stop .. case.restore .. backup.start)
        server.server:says("serving at", "stderr")
        Writer.verify(server, count)
        assert.equal("load zookeeper", root_nodes(server))
      end)
    end

    for name, size in pairs({ ["a standalone server"] = 1, ["an ensemble"] = 3 }) do
      it("restores " .. name .. " from a backup over HTTP", function()
        local source = start(size, backup.httpcfg:gsub("8080", "0") .. "admin.serverAddress=127.0.0.1\n")
        local port = source.server:says("admin HTTP server listening at [%d.]+:(%d+)", "stderr")
        local commands = backup.httpuser .. backup.httpacl
          .. backup.httpcopy:gsub("localhost:8080", "127.0.0.1:" .. port) .. backup.verify
        start_writer(source.name)
        local count = writer:count()
        assert.matches("zxid 0x%x+, %d+ nodes", source:type((commands:gsub("zk1", source.name))))
        writer:stop()
        client(source, "create /later")
        for _, step in ipairs({ backup.stop, backup.restore, backup.start }) do
          for _, machine in ipairs(all) do
            machine:type(step)
          end
        end
        if size > 1 then
          all:wait(size)
        else
          source.server:says("serving at", "stderr")
        end
        for _, machine in ipairs(all) do
          Writer.verify(machine, count)
          assert.equal("load zookeeper", root_nodes(machine))
        end
      end)
    end

    it("backs up a server with digestUsersFile over HTTP", function()
      local server = start(1)
      server:type("(umask 077; echo digest:app:pw > /etc/zookeeper/password)\n"
        .. "echo digestUsersFile=/etc/zookeeper/password >> /etc/zookeeper/zoo.cfg\n" .. backup.httpuser
        .. backup.httpusers:gsub("/etc/zklua", "/etc/zookeeper"))
      server.server:says("serving at", "stderr")
      server:type(backup.httpacl)
      file.write(server.dir .. "/etc/zoo.cfg", file.read(server.dir .. "/etc/zoo.cfg")
        .. backup.httpcfg:gsub("8080", "0") .. "admin.serverAddress=127.0.0.1\n")
      server:type(backup.start)
      local port = server.server:says("admin HTTP server listening at [%d.]+:(%d+)", "stderr")
      server:type(backup.httpcopy:gsub("localhost:8080", "127.0.0.1:" .. port) .. backup.verify)
      client(server, "--auth @/etc/zookeeper/password create /app")
    end)

    it("restores the record of required authentication on a new host, and keeps an existing one", function()
      local server = start(1, "enforce.auth.enabled=true\nenforce.auth.schemes=digest\n")
      local path = server.dir .. "/data/zklua.auth"
      local record = file.read(path)
      server:type(backup.copy .. backup.backup .. backup.stop)
      server:clear()
      server:type((backup.restore:gsub("^mv [^\n]*", "")))
      assert.equal(record, file.read(path))
      file.write(path, "newer")
      server:type(backup.restore)
      assert.equal("newer", file.read(path))
    end)

    it("restores an ensemble", function()
      local count = back_up(start(3), backup.copy .. backup.backup)
      for _, step in ipairs({ backup.stop, backup.restore, backup.start }) do
        for _, machine in ipairs(all) do
          machine:type(step)
        end
      end
      client(all:wait(3), "create /restored")
      for _, machine in ipairs(all) do
        Writer.verify(machine, count)
        assert.equal("load restored zookeeper", root_nodes(machine))
      end
    end)
  end)

  describe("for corruption", function()
    -- Creates four nodes, stops the server and changes one byte in the log entry of the third.
    local function corrupt(machine)
      client(machine, [[-e 'local c = zk.connect() for name in ("first second third fourth"):gmatch("%a+") do ]]
        .. [[assert(c:create("/" .. name, "")) end c:close()']])
      machine:stop()
      assert.matches("all acknowledged writes are present", machine:type(corruption.check), 1, true)
      local directory = machine.dir .. "/data/version-2/"
      local log = directory .. table.remove(file.names(directory, "^log%."))
      local bytes, changes = file.read(log):gsub("/third", "/thirt")
      assert.equal(1, changes)
      file.write(log, bytes)

      local message = "is corrupt: the entry at offset %d+ does not match its checksum"
      local checked = all:run(machine:lead(corruption.check))
      assert.equal(1, checked.code)
      assert.matches(message, checked.stderr)
      machine:type(corruption.start)
      local refused = machine.server:finish()
      assert.equal(1, refused.code)
      assert.matches("cannot serve this directory: %S+ " .. message, refused.stderr)
    end

    it("recovers an ensemble member without loss", function()
      start(3)
      corrupt(all[3])
      all:wait(2)
      all[3]:type(corruption.quorum .. corruption.discard .. corruption.start)
      all:wait(3)
      assert.equal("first fourth second third zookeeper", root_nodes(all[3]))
    end)

    it("salvages a standalone server up to the corrupt entry", function()
      local server = start(1)
      corrupt(server)
      assert.equal("exit status 3\n", server:type(corruption.salvage))
      assert.equal(corruption.text, file.read(all.dir .. "/salvage.txt"):sub(1, #corruption.text))
      server:type(corruption.swap)
      server.server:says("serving at", "stderr")
      assert.equal("first second zookeeper", root_nodes(server))
    end)
  end)

  describe("for upgrades", function()
    -- Runs the commands on the machine, and checks that its new server runs the installed executable.
    local function restart(machine, commands)
      local old = machine.server.pid
      machine:type(commands)
      assert.not_equal(old, machine.server.pid)
      machine.server:says("serving at", "stderr")
      local running = uv.fs_stat("/proc/" .. machine.server.pid .. "/exe")
      assert.equal(uv.fs_stat(machine.dir .. "/bin/zklua").ino, running.ino)
    end

    local function download()
      all[1]:type(("mkdir new\nln -s %s new/zklua"):format(program.zklua()))
    end

    it("upgrades, rolls back and restarts an ensemble without losing an acknowledged write", function()
      start(3)
      download()
      start_writer("zk1,zk2,zk3")
      for _, commands in ipairs({ upgrade.upgrade, upgrade.rollback, upgrade.restart }) do
        local leader, order = all:wait(3), {}
        for _, machine in ipairs(all) do
          table.insert(order, machine == leader and #order + 1 or 1, machine)
        end
        for _, machine in ipairs(order) do
          restart(machine, commands)
          all:wait(3)
          writer:wait(5)
        end
      end
      local count = writer:stop()
      local status = all[1]:type(upgrade.progress)
      assert.matches("mode +zxid +behind .* version\n", status)
      assert.equal(2, select(2, status:gsub("follower", "")))
      for _, machine in ipairs(all) do
        Writer.verify(machine, count)
      end
    end)

    it("upgrades and downgrades a standalone server without losing an acknowledged write", function()
      local server = start(1)
      download()
      start_writer("zk1")
      for _, commands in ipairs({ upgrade.upgrade, upgrade.rollback }) do
        restart(server, commands)
        writer:wait(5)
      end
      Writer.verify(server, writer:stop())
    end)
  end)
end)
