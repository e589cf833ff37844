-- The executable checks its clients' credentials in each mode in which it answers. c/server/authentication_spec.lua
-- has the details of each check.
local backup = require("support.http_backup")
local digest_id = require("zklua.core").digest_id
local files = require("support.file")
local frames = require("support.frames")
local password_of = require("zklua_testing").sessions.password
local processes = require("c.ensemble.processes")
local program = require("support.program")
local talk = require("support.talk")
local uv = require("luv")
local visitor = require("support.visitor")
local zkserver = require("support.zkserver")

local CREATE, GET, AUTH = 1, 4, 100
local OK, NOAUTH, AUTHFAILED, AUTHENTICATION_REQUIRED = 0, -102, -115, -124
local OBSERVER = 3

describe("authentication by the executable", function()
  local connections, members, users

  before_each(function()
    connections, members = {}, processes.new()
    users = files.write(members.directory .. "/users", "digest:bob:secret\ndigest:eve:other\ndigest:super:secret\n")
    assert(uv.fs_chmod(users, tonumber("600", 8)))
  end)
  after_each(function()
    for _, c in ipairs(connections) do
      c:close()
    end
    members:close()
  end)

  --- Returns a connection that accepts a read-only server. Its `id` is 0 if the server has rejected the session.
  local function connect(port, id, password)
    local c = talk.open(port)
    connections[#connections + 1] = c
    c:write(frames.frame((">i4i8i4i8s4B"):pack(0, 0, 30000, id or 0, password or "", 1)))
    c.id, c.password = (">i8s4"):unpack(assert(c:frame()), 9)
    return c
  end

  local function code_of(c, op, record)
    c:send(op == AUTH and -4 or 1, op, record)
    return (select(2, c:reply()))
  end

  local function authenticate(c, credentials)
    return code_of(c, AUTH, frames.i32(0) .. frames.string("digest") .. frames.string(credentials))
  end

  local function read(c)
    return code_of(c, GET, frames.string("/bob") .. "\0")
  end

  local function create_bobs_node(port)
    local c = connect(port)
    assert.equal(OK, authenticate(c, "bob:secret"))
    assert.equal(OK, code_of(c, CREATE, frames.string("/bob") .. frames.string("")
      .. frames.acl({ { perms = 31, scheme = "digest", id = digest_id("bob", "secret") } }) .. frames.i32(0)))
  end

  local function check_clients(port)
    assert.equal(AUTHENTICATION_REQUIRED, read(connect(port)))
    for _, credentials in ipairs({ "bob:guess", "bob:", "stranger:secret", "super:guess", backup.SUPER_DIGEST }) do
      local c = connect(port)
      assert.equal(AUTHFAILED, authenticate(c, credentials))
      assert.equal("", (c:drain()))
    end
    for credentials, code in pairs({ ["bob:secret"] = OK, ["super:secret"] = OK, ["eve:other"] = NOAUTH }) do
      local c = connect(port)
      assert.same({ OK, code }, { authenticate(c, credentials), read(c) })
    end
    local owner, other = connect(port), connect(port)
    assert.equal(OK, authenticate(owner, "bob:secret"))
    local without_secret = password_of(("0x%x"):format(owner.id), ("\0"):rep(20))
    for _, password in ipairs({ "", owner.password:sub(1, 15), other.password, without_secret }) do
      assert.equal(0, connect(port, owner.id, password).id)
    end
    assert.equal(OK, read(owner))
    local resumed = connect(port, owner.id, owner.password)
    assert.same({ owner.id, AUTHENTICATION_REQUIRED }, { resumed.id, read(resumed) })
  end

  --- `statuses` are those of the HTTP command snapshot for wrong credentials, a user and the superuser.
  local function check_http(process, statuses)
    local http = visitor.at(tonumber(process:says("admin HTTP server listening at [%d.]+:(%d+)", "stderr")))
    for header, status in pairs({ [""] = statuses[1], ["digest super:guess"] = statuses[1],
      ["digest bob:secret"] = statuses[2], ["digest super:secret"] = statuses[3] }) do
      assert.equal(status, http:get(backup.PATH, { Authorization = header }).status, header)
    end
  end

  it("applies to a standalone server, whose session passwords cannot be computed", function()
    for _, storage in ipairs({ { "--memory" }, { "--data", members.directory .. "/data" } }) do
      local server = zkserver.serve({ program.zklua(), "server", "--listen", "127.0.0.1:0", "--password-file", users,
        table.unpack(storage) })
      members.running[storage[1]] = server.process
      create_bobs_node(server.port)
      check_clients(server.port)
      local owner = connect(server.port)
      assert.equal(0, connect(server.port, owner.id, password_of(("0x%x"):format(owner.id))).id) -- Apache's formula
    end
  end)

  it("applies to a leader, a follower, an observer, and a member in read-only mode", function()
    members.settings = table.concat({ "digestUsersFile=" .. users, "readonlymode.enabled=true",
      "localSessionsEnabled=true", "maxSessionTimeout=30000", "admin.enableServer=true", "admin.serverPort=0",
      "admin.serverAddress=127.0.0.1", "admin.snapshot.enabled=true", "admin.rateLimiterIntervalInMS=0",
      (members:line(OBSERVER):gsub("participant", "observer")) }, "\n")
    for id = 1, OBSERVER do
      members:start(id, { 1, 2 })
    end
    local leader = members:leader({ 1, 2 })
    create_bobs_node(members.ports[leader])
    for id, mode in pairs({ [leader] = "leader", [3 - leader] = "follower", [OBSERVER] = "observer" }) do
      members:await(id, "Mode: " .. mode)
      check_clients(members.ports[id])
      check_http(members.running[id], { 401, 403, 200 })
    end
    members:stop(leader)
    members.running[3 - leader]:says("serving read%-only clients", "stderr")
    check_clients(members.ports[3 - leader])
    check_http(members.running[3 - leader], { 503, 503, 503 })
  end)
end)
