--- A private server inside this process, for tests: what a network or an operator does to a server
--- can be done to it by a call. Its sessions expire only when they are told to.
local Client = require "zklua.client.client"
local check = require "zklua.base.check"
local colon = require "zklua.base.colon"
local wrong = require "zklua.base.wrong"

local Server = {}
Server.__index = Server

local M = {}

local ALLOWED = {} -- `dir` is reserved

--- zk.server(options) of a runtime.
function M.new(runtime, given)
  given = given or {}
  if type(given) == "table" and given.dir ~= nil then
    wrong("a private server with a data directory is not supported; it keeps all data in memory")
  end
  check.options(given, ALLOWED)
  local endpoint, memory = runtime:private_memory()
  return setmetatable({
    connect_string = endpoint,
    _runtime = runtime,
    _memory = memory,
    _running = true,
  }, Server)
end

function Server:__tostring()
  return ("server %s, %s"):format(self.connect_string, not self._memory and "closed"
    or self._running and "running" or "stopped")
end

local function expect(self, running)
  if not self._memory then
    wrong("this server is closed")
  elseif running ~= nil and self._running ~= running then
    wrong(running and "this server is stopped" or "this server is running")
  end
end

-- The connection of a client to this server; raises when it is not a client of it.
local function connection_of(self, client)
  local connection = type(client) == "table" and type(client.present_session) == "function"
    and client.connection
  if not connection then
    wrong(("client must be a client, not a %s"):format(type(client)))
  elseif connection.options.endpoints[1] ~= self.connect_string then
    wrong("this client does not belong to this server")
  end
  return connection
end

-- From `count` on, as an option of how many messages from now on.
local function check_count(count)
  count = count == nil and 1 or count
  if type(count) ~= "number" or count < 1 or count % 1 ~= 0 then
    wrong("count must be a positive integer")
  end
  return count
end

local function quiet(given)
  local options = { log = require("zklua.base.log").discard }
  for name, value in pairs(given or {}) do
    options[name] = value
  end
  return options
end

--- A client of it, connected. What is done to it is done on purpose: nothing is written about that
--- unless the options have a `log`.
function Server:client(given)
  expect(self)
  if given == nil or type(given) == "table" then
    given = quiet(given)
  end
  local client, message, code = Client.connect(self._runtime, self.connect_string, given)
  return client, message, code
end

--- Ends the client's session; false when it has ended already.
function Server:expire(client)
  expect(self, true)
  local connection = connection_of(self, client)
  return self._memory:expire(client:session().id, connection)
end

--- Breaks the client's connection; its session stays.
function Server:cut(client)
  expect(self)
  self._memory:cut(connection_of(self, client))
  return true
end

--- What comes to the client comes so many seconds later; 0: at once again.
function Server:delay(client, seconds)
  expect(self)
  local connection = connection_of(self, client)
  if type(seconds) ~= "number" or not (seconds >= 0 and seconds < math.huge) then
    wrong("seconds must be a non-negative number")
  end
  self._memory:disturb(connection, "late", seconds > 0 and seconds or nil)
  return true
end

--- The client's `count`-th reply from now on does not arrive: its connection breaks in that place.
--- The server has done what was asked.
function Server:drop_reply(client, count)
  expect(self)
  local connection = connection_of(self, client)
  self._memory:disturb(connection, "replies", check_count(count))
  return true
end

--- The client's `count`-th request from now on does not arrive: its connection breaks in that
--- place. The server has done nothing.
function Server:drop_request(client, count)
  expect(self)
  local connection = connection_of(self, client)
  self._memory:disturb(connection, "requests", check_count(count))
  return true
end

--- Ends as a server does that is killed: connections break, and it refuses new ones.
function Server:stop()
  expect(self, true)
  self._running = false
  self._memory:stop()
  return true
end

--- Serves again, with all that was acknowledged. Sessions go on.
function Server:start()
  expect(self, false)
  self._running = true
  self._memory:start()
  return true
end

--- Stops it for good; all it held is gone, and its clients are closed.
function Server:close()
  expect(self)
  self._runtime:end_memory(self.connect_string)
  self._memory = nil
  return true
end

colon(Server, "server")

return M
