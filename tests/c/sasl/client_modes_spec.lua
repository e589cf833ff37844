-- A real member checks a client's DIGEST-MD5 password in each mode in which it serves clients.
local core = require("zklua.core")
local frames = require("support.frames")
local mock = require("c.sasl.mock_member")
local processes = require("c.ensemble.processes")
local talk = require("support.talk")
local uv = require("luv")
local write = require("support.file").write

local CREATE, GET, SYNC, SASL = 1, 4, 9, 102
local OK, NOAUTH, AUTHFAILED = 0, -102, -115
local OBSERVER = 3
local JAAS = [[
Server { org.apache.zookeeper.server.auth.DigestLoginModule required user_bob="secret" user_eve="other"; };
]]
local READ = frames.string("/bob") .. "\0"

describe("a client's DIGEST-MD5 password", function()
  local members, connections

  before_each(function()
    members, connections = processes.new(), {}
  end)
  after_each(function()
    for _, c in ipairs(connections) do
      c:close()
    end
    members:close()
  end)

  --- Returns the code and the body of the reply.
  local function call(c, op, record)
    c:send(1, op, record)
    return select(2, c:reply())
  end

  --- Opens a session, also on a read-only member, and starts SASL. Returns the connection, the client's exchange, and
  --- its response to the challenge, which has not been sent.
  local function begin(id, user, password)
    local c, exchange = talk.open(members.ports[id]), assert(core.sasl({ user = user, password = password }))
    connections[#connections + 1] = c
    c:write(frames.frame((">i4i8i4i8s4B"):pack(0, 0, 30000, 0, "", 1)))
    assert(c:frame())
    mock.step(exchange)
    local code, challenge = call(c, SASL, frames.string(""))
    assert.equal(OK, code)
    return c, exchange, frames.string((select(2, mock.step(exchange, (frames.read_string(challenge, 1))))))
  end

  local function authenticate(id, user, password)
    local c, exchange, response = begin(id, user, password)
    local code, proof = call(c, SASL, response)
    assert.same({ OK, "done" }, { code, (mock.step(exchange, (frames.read_string(proof, 1)))) })
    return c
  end

  local function check(id, mode)
    for _, wrong in ipairs({ { "bob", "guess" }, { "bob", "other" }, { "stranger", "secret" } }) do
      local c, _, response = begin(id, wrong[1], wrong[2])
      assert.equal(NOAUTH, (call(c, GET, READ)), mode)
      c:write(frames.frame((">i4i4"):pack(1, SASL) .. response) .. frames.frame((">i4i4"):pack(2, GET) .. READ))
      assert.equal(AUTHFAILED, (select(2, c:reply())), mode)
      assert.equal("", (c:drain()), mode)
    end
    assert.equal(OK, (call(authenticate(id, "bob", "secret"), GET, READ)), mode)
    assert.equal(NOAUTH, (call(authenticate(id, "eve", "other"), GET, READ)), mode)
  end

  it("is checked by a leader, a follower, an observer, and a member in read-only mode", function()
    local jaas = write(members.directory .. "/jaas.conf", JAAS)
    assert(uv.fs_chmod(jaas, tonumber("600", 8)))
    members.settings = table.concat({ "java.security.auth.login.config=" .. jaas, "readonlymode.enabled=true",
      "localSessionsEnabled=true", "maxSessionTimeout=30000", (members:line(OBSERVER):gsub("participant", "observer")),
    }, "\n")
    for id = 1, OBSERVER do
      members:start(id, { 1, 2 })
    end
    local leader = members:leader({ 1, 2 })
    local follower = 3 - leader
    assert.equal(OK, (call(authenticate(leader, "bob", "secret"), CREATE, frames.string("/bob") .. frames.string("")
      .. frames.acl({ { perms = 31, scheme = "sasl", id = "bob" } }) .. frames.i32(0))))
    check(leader, "leader")
    for id, mode in pairs({ [follower] = "follower", [OBSERVER] = "observer" }) do
      members:await(id, "Mode: " .. mode)
      assert.equal(OK, (call(authenticate(id, "bob", "secret"), SYNC, frames.string("/"))))
      check(id, mode)
    end
    members:stop(leader)
    members:await(follower, "Mode: read%-only")
    check(follower, "read-only")
  end)
end)
