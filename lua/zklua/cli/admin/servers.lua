--- All servers of the ensemble that a shell is connected to, or would be, and what each of them says. No session
--- is needed where a server may be asked `conf`: who has no majority grants none, and that is when one asks.
local connect_string = require "zklua.session.connect_string"
local each = require "zklua.task.each"
local member_lists = require "zklua.cli.admin.member_list"
local reports = require "zklua.cli.admin.reports"
local words = require "zklua.cli.admin.words"

local M = {}

local SERVERS_MAX = 255 -- more than an ensemble has
local LOOK = 1 -- seconds for finding out who else there is; see also read_config

---@class zklua.admin.Answer
---@field endpoint string
---@field text string|nil     what it says
---@field message string|nil  why it says nothing
---@field code string|nil     as words.ask has them

--- A list of endpoints. Its fields are inherited, so that it stays a plain list to iterate and to encode.
---@class zklua.admin.Endpoints: string[]
---@field members table[]|nil  the ensemble's members, as member_list.lua reads it
---@field listed table<string, string>|nil   endpoint -> server ID, where the list names the client port
---@field guessed table<string, string>|nil  the same where it does not, and the port is that of another member

--- A four-letter word's answer from each, asked at the same time: none delays the others, and all together take
--- `seconds` at most. Nil, message, CODE where the caller's own wait was ended.
---@param runtime table
---@param endpoints string[]
---@param word string
---@param seconds number|nil  default: words.ask's
---@return zklua.admin.Answer[]|nil, string|nil, string|nil
function M.ask(runtime, endpoints, word, seconds)
  return each(runtime, endpoints, function(endpoint)
    local text, message, code = words.ask(runtime, endpoint, word, seconds)
    return { endpoint = endpoint, text = text, message = message, code = code }
  end)
end

-- The list of the ensemble as a session reads it, for a server that refuses `conf`; nil: there is none in time.
-- A session may spend one second on a hung server before it tries the next.
local function read_config(sh)
  local _, text = sh.runtime:timeout(1 + LOOK, function()
    local client = sh:client()
    return client and client:config() or nil
  end)
  return text
end

local function has_login(sh)
  local auth = sh:identities() or sh.runtime.connect_defaults.auth
  return auth ~= nil and auth[1] ~= nil
end

-- What the servers say of themselves: the list, the IDs of those that were asked, and the port of one.
local function look(sh, given)
  local answers, message, code = M.ask(sh.runtime, given, "conf", LOOK)
  if not answers then
    return nil, message, code
  end
  local found, is_refused = { ids = {} }, false
  for _, answer in ipairs(answers) do
    local conf = answer.text and reports.conf(answer.text) or {}
    found.ids[tostring(conf.serverId)] = true
    found.port = found.port or (tonumber(conf.clientPort) or 0) > 0 and conf.clientPort or nil
    found.text = found.text or answer.text and answer.text:match("\n(server%.%d+=.*)")
    is_refused = is_refused or answer.code == "NOAUTH" or answer.code == "NOANSWER"
  end
  -- Who names several servers mostly names all, and is spared a session; but by one the superuser may ask all words.
  found.text = found.text or is_refused and (not given[2] or has_login(sh)) and read_config(sh) or ""
  return found
end

-- Where clients reach a member. A list without ports of clients is that of a zoo.cfg with clientPort, which
-- mostly is the same on all machines.
local function place_of(member, port)
  local place = member.client or port and member.host and ("%s:%d"):format(member.host, port)
  return place and connect_string.is_in_network(place) and place or nil
end

--- The endpoints of all servers: those that the client was given, for they are reached from here, and those that
--- the ensemble lists beside them. Nil, message, CODE where nothing names a server.
---@param sh zklua.Shell
---@return zklua.admin.Endpoints|nil, string|nil, string|nil
function M.find(sh)
  local given, message, code = sh:endpoints()
  -- What an ensemble lists are its ports without TLS.
  if not given or connect_string.kind(given[1]) ~= "tcp" or connect_string.is_secure(given[1]) then
    return given, message, code
  end
  local found
  found, message, code = look(sh, given)
  if not found then
    return nil, message, code
  end
  local list, known = {}, {}
  for i, endpoint in ipairs(given) do
    list[i] = endpoint
    known[endpoint], known[endpoint:match("^(.*):%d+$")] = true, true
  end
  local members = member_lists.parse(found.text)
  local origins = { members = members, listed = {}, guessed = {} }
  for _, member in ipairs(#members > #given and members or {}) do
    local place = place_of(member, found.port)
    if place and #list < SERVERS_MAX and not found.ids[member.id] and not known[place]
      and (member.client or not known[member.host]) then
      list[#list + 1], known[place] = place, true
      origins[member.client and "listed" or "guessed"][place] = member.id
    end
  end
  return setmetatable(list, { __index = origins })
end

return M
