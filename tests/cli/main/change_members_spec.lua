-- The procedure "Change a static list" of docs/operating/membership.md, while a client writes at every server.
-- ZKLUA_SPECS_APACHE_IDS=24 makes servers 2 and 4 Apache's.
local Processes = require("c.ensemble.processes")
local java = require("support.java")
local program = require("support.program")
local write = require("support.file").write

-- Prints the path of every acknowledged write.
local WRITER = [[
  io.stdout:setvbuf("line")
  while true do
    local c = zk.connect({ timeout = 5 })
    while c do
      local path = c:create("/" .. NAME .. "-", "", { sequential = true, timeout = 5 })
      if not path then
        c:close()
        break
      end
      print(path)
      zk.sleep(0.005)
    end
    zk.sleep(0.05)
  end]]

describe("changing the members one server at a time #once #heavy", function()
  local members, writers

  before_each(function()
    members, writers = Processes.new(), {}
  end)

  after_each(function()
    members:close()
  end)

  local function start(id, voters, more)
    local is_apache = (os.getenv("ZKLUA_SPECS_APACHE_IDS") or ""):find(id, 1, true)
    members:start(id, voters, { apache = is_apache and java.REFERENCE or nil, more = more })
    if not writers[id] then
      writers[id] = program.start({ program.zklua(), "-s", members:address(id), "-e", (WRITER:gsub("NAME", id)) })
      members.running["writer " .. id] = writers[id]
    end
  end

  local function await_write(id)
    members:await(id, "Mode: ")
    local before = #writers[id].stdout
    assert(program.turn_until(function() return #writers[id].stdout > before end), "no write at server " .. id)
  end

  -- Returns the leader, once there is only one and every server has acknowledged another write.
  local function await_writes(ids)
    for _, id in ipairs(ids) do
      await_write(id)
    end
    return members:leader(ids)
  end

  local function restart_leader_last(ids, voters, more)
    local leader = await_writes(voters)
    for _, is_last in ipairs({ false, true }) do
      for _, id in ipairs(ids) do
        if (id == leader) == is_last then
          start(id, voters, more)
          await_write(id)
        end
      end
    end
    await_writes(voters)
  end

  local function add(id, voters, more)
    local all = { id, (table.unpack or unpack)(voters) }
    start(id, all, more)
    restart_leader_last(voters, all, more)
    return all
  end

  local function remove(id, voters, more)
    local rest = {}
    for _, voter in ipairs(voters) do
      rest[#rest + 1] = voter ~= id and voter or nil
    end
    members:stop(id)
    members:stop("writer " .. id)
    restart_leader_last(rest, rest, more)
    return rest
  end

  local function assert_nothing_lost(voters)
    for id in pairs(writers) do
      members:stop("writer " .. id)
    end
    for _, id in ipairs(voters) do
      local listed = members:run(id, "-e", [[local c = assert(zk.connect()); assert(c:sync("/"))
        for _, name in ipairs(assert(c:children("/"))) do print("/" .. name) end]])
      assert.equal(0, listed.code, listed.stderr)
      local stored, lost = {}, {}
      for path in listed.stdout:gmatch("[^\n]+") do
        stored[path] = (stored[path] or 0) + 1
      end
      for _, writer in pairs(writers) do
        for path in writer.stdout:gmatch("([^\n]+)\n") do
          lost[#lost + 1] = not stored[path] and path or nil
        end
      end
      assert.same({}, lost, "acknowledged writes are missing at server " .. id)
    end
  end

  it("loses no acknowledged write from three servers to five and back", function()
    local voters = { 1, 2, 3 }
    for _, id in ipairs(voters) do
      start(id, voters)
    end
    await_writes(voters)
    voters = add(5, add(4, voters))
    voters = remove(members:leader(voters), voters)
    voters = remove(voters[members:leader(voters) == voters[1] and 2 or 1], voters)
    assert_nothing_lost(voters)
  end)

  it("replaces a server of a list that came from a reconfig, with its version in zoo.cfg", function()
    local voters = { 1, 2, 3 }
    for _, id in ipairs(voters) do
      os.execute(("mkdir -p '%s/%d/version-2'"):format(members.directory, id))
      write(("%s/%d/version-2/zklua.members"):format(members.directory, id),
        ("# committed\n%s\n%s\n%s\nversion=100000007\n"):format(members:line(1), members:line(2), members:line(3)))
      start(id, voters)
    end
    await_writes(voters)
    assert.matches("version=100000007", members:run(1, "config").stdout)
    voters = add(4, remove(1, voters, "version=100000007"), "version=100000007")
    assert_nothing_lost(voters)
    assert.not_matches("server.1=", members:run(2, "config").stdout, 1, true)
  end)
end)
