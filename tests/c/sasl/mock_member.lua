--- The other end of a connection between members, for the tests of their SASL authentication: its packets, and
--- DIGEST-MD5 (RFC 2831) without the library that the server uses. Also starts the real member under test.
local core = require("zklua.core")
local kdcs = require("support.kdc")
local learner = require("c.ensemble.learner")
local talk = require("support.talk")
local uv = require("luv")
local write = require("support.file").write

local mock = { ERROR = -1, IN_PROGRESS = 0, SUCCESS = 1, LOOKING = 0, LEADING = 2 }

local MAGIC = 0x5f2435013501edcc
local REALM = "zk-quorum-sasl-md5"

-- --- the real member ----------------------------------------------------------------------------------

--- The member accepts the password "accepted", and authenticates itself with "own".
mock.DIGEST_JAAS = [[
QuorumServer { org.apache.zookeeper.server.auth.DigestLoginModule required user_member="accepted"; };
QuorumLearner { org.apache.zookeeper.server.auth.DigestLoginModule required username="member" password="own"; };
]]

--- Returns a JAAS file's text in which both sections use `principal`.
function mock.kerberos_jaas(keytab, principal)
  local section = (' { com.sun.security.auth.module.Krb5LoginModule required keyTab="%s" principal="%s@%s"; };\n')
    :format(keytab, principal, kdcs.REALM)
  return "QuorumServer" .. section .. "QuorumLearner" .. section
end

--- Starts a member that uses SASL, and waits until it listens.
---@param members tests.Processes
---@param options { jaas: string|nil, optional: boolean|nil, more: string|nil }|nil  optional: it also accepts peers
---  that do not authenticate; more: lines for zoo.cfg
---@return tests.Program
function mock.start(members, id, voters, options)
  options = options or {}
  local jaas = write(("%s/%d.jaas"):format(members.directory, id), options.jaas or mock.DIGEST_JAAS)
  assert(uv.fs_chmod(jaas, tonumber("600", 8)))
  -- With these, a use after free crashes without a sanitizer too.
  local env = { GLIBC_TUNABLES = "glibc.malloc.perturb=165:glibc.malloc.tcache_count=0" }
  local process = members:start(id, voters, { env = env, more = table.concat({
    "java.security.auth.login.config=" .. jaas, "quorum.auth.enableSasl=true", "quorum.auth.learnerRequireSasl=true",
    "quorum.auth.serverRequireSasl=" .. tostring(not options.optional),
    "quorum.auth.kerberos.servicePrincipal=zkquorum/_HOST", options.more,
  }, "\n") })
  process:says("LOOKING", "stderr")
  return process
end

---@return integer quorum, integer election
function mock.ports(members, id)
  local quorum, election = members:line(id):match(":(%d+):(%d+):")
  return tonumber(quorum), tonumber(election)
end

--- Waits until the process has logged this text.
function mock.logs(process, text)
  process:says((text:gsub("%p", "%%%0")), "stderr")
end

-- --- packets ------------------------------------------------------------------------------------------

---@param token string|nil  nil: a null token
function mock.packet(status, token)
  return (">i8i4i4"):pack(MAGIC, status, token and #token or -1) .. (token or "")
end

--- The first message on the election port.
function mock.hello(members, id)
  return (">i8i8s4"):pack(-65536, id, "127.0.0.1:" .. select(2, mock.ports(members, id)))
end

--- An election message of server `id`, which votes for itself.
function mock.vote(state, id, round)
  return (">s4"):pack((">i4i8i8i8i8i4s4"):pack(state, id, 0, round, 0, 2, ""))
end

--- The first message of an observer on the quorum port.
function mock.observer_info(id)
  return learner.packet("OBSERVERINFO", 0, (">i8i4i8"):pack(id, 0x10000, 0))
end

--- Returns the next `size` bytes of a connection. Raises an error if it ends before them.
function mock.read(c, size)
  talk.wait_until("reading", function() return #c.input >= size or c.ended end)
  assert(#c.input >= size, "the member closed the connection")
  local bytes = c.input:sub(1, size)
  c.input = c.input:sub(size + 1)
  return bytes
end

---@return integer status, string|nil token
function mock.read_packet(c)
  local magic, status, size = (">i8i4i4"):unpack(mock.read(c, 16))
  assert(magic == MAGIC, "the member sent something other than a SASL packet")
  return status, size >= 0 and mock.read(c, size) or nil
end

--- Returns what the member sends next, or "" if it closes the connection instead.
function mock.next_bytes(c)
  talk.wait_until("reading", function() return c.input ~= "" or c.ended end)
  return c.input
end

--- Returns once the member with this client port has had a turn for what was sent to it.
function mock.round_trip(client_port)
  for _ = 1, 2 do
    local c = talk.open(client_port)
    c:write("ruok")
    assert(c:drain() == "imok")
    c:close()
  end
end

--- Splits a message into the single bytes of its header and the one after it, the middle, and the last byte.
---@return string[]
function mock.pieces(message)
  local pieces = {}
  for byte in message:sub(1, -2):sub(1, 21):gmatch(".") do
    pieces[#pieces + 1] = byte
  end
  pieces[#pieces + 1] = #message > 22 and message:sub(22, -2) or nil
  pieces[#pieces + 1] = #message > 0 and message:sub(-1) or nil
  return pieces
end

-- --- mechanisms ---------------------------------------------------------------------------------------

-- Each text that DIGEST-MD5 hashes contains a colon, like the text of a digest ID.
local function md5(text)
  local before, after = text:match("^(.-):(.*)$")
  return core.decode_base64(assert(core.digest_id(before, after, "MD5")):sub(#before + 2))
end

local function hex(text)
  return (md5(text):gsub(".", function(byte) return ("%02x"):format(byte:byte()) end))
end

local function proof(method, user, password, fields)
  local key = table.concat({ md5(("%s:%s:%s"):format(user, REALM, password)), fields.nonce, fields.cnonce, user }, ":")
  return hex(table.concat({ hex(key), fields.nonce, "00000001", fields.cnonce, "auth",
    hex(method .. ":" .. fields.uri) }, ":"))
end

mock.CHALLENGE = ('realm="%s",nonce="nonce",charset=utf-8,algorithm=md5-sess'):format(REALM)

--- The response of the connecting peer to a challenge.
---@param uri string|nil  default: that of members
function mock.response(challenge, user, password, uri)
  local fields = { nonce = challenge:match('nonce="(.-)"'), cnonce = "c", uri = uri or "zookeeper-quorum/" .. REALM }
  return ('username="%s",authzid="%s",realm="%s",nonce="%s",cnonce="c",nc=00000001,qop=auth,digest-uri="%s",response=')
    :format(user, user, REALM, fields.nonce, fields.uri) .. proof("AUTHENTICATE", user, password, fields)
end

--- The token with which the accepting peer proves that it knows the password too.
function mock.rspauth(response, password)
  return "rspauth=" .. proof("", response:match('username="(.-)"'), password, {
    nonce = response:match('%f[%a]nonce="(.-)"'), cnonce = response:match('cnonce="(.-)"'),
    uri = response:match('digest%-uri="(.-)"'),
  })
end

--- One step of an exchange from core.sasl.
---@return string state, string|nil token
function mock.step(exchange, token)
  exchange:begin(token)
  while exchange:busy() do
    uv.sleep(1)
  end
  return exchange:result()
end

return mock
