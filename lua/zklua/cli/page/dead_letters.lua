--- GET ./api/dead_letters?queue=PATH lists the first dead letters of a queue. POST ./api/dead_letter retries or
--- discards one: exactly the node that was listed, since a queue that is created again repeats its names.
local aside = require "zklua.recipes.queue.aside"
local core = require "zklua.core"
local json = require "zklua.cli.display.json"
local paths = require "zklua.base.path"
local queues = require "zklua.cli.held.queues"
local utf8 = require "zklua.base.utf8"
local visible = require "zklua.cli.display.visible"

local SHOWN_MAX = 2000 -- bytes of the data, and of the reason
local METHODS = { retry = "release", discard = "done" }

local M = {}

---@param bytes string
---@return { text: string, size: integer, shown: integer }
local function excerpt(bytes)
  local part = utf8.first(bytes, SHOWN_MAX)
  return { text = visible.text(part), size = #bytes, shown = #part }
end

---@param queue any
---@return string|nil
local function queue_problem(queue)
  if type(queue) ~= "string" or queue == "/" or paths.problem(queue) then
    return "invalid `queue`: expected the path of a queue"
  end
end

-- Returns one dead letter; false if it is missing or unreadable.
---@param client zklua.Client
---@param queue string
---@param name string
---@return any letter, string|nil message, string|nil code
local function read(client, queue, name)
  local place, message, code = queues.place(client, queue, name)
  local list
  if place then
    list, message, code = aside.list(client, place, client:deadline(), { name })
  end
  return list and (list[1] or false), message, code
end

---@param page zklua.Page
---@param query table<string, string>
---@return { letters: table[], total: integer }|nil, string|nil message, string|nil code
function M.list(page, query)
  local problem = queue_problem(query.queue)
  if problem then
    return nil, problem, "USAGE"
  end
  local dead, message, code = queues.dead_letters(page.client, query.queue)
  if not dead then
    return nil, message, code
  end
  local letters = {}
  for _, name in ipairs(dead.names) do -- one at a time: each can have a megabyte
    local letter
    letter, message, code = read(page.client, query.queue, name)
    if letter == nil then
      return nil, message, code
    elseif letter then
      letters[#letters + 1] = { name = name, path = letter.path, created = core.format_zxid(letter._stat.czxid),
        since = letter._stat.ctime / 1000, data = excerpt(letter.data), reason = excerpt(letter.reason) }
    end
  end
  return { letters = letters, total = dead.count }
end

---@param request any
---@return string|nil
local function request_problem(request)
  if type(request) ~= "table" or not METHODS[request.action] then
    return 'invalid request body: expected a JSON object whose `action` is "retry" or "discard"'
  elseif type(request.name) ~= "string" or not request.name:find("^[^/]+$") or paths.problem("/" .. request.name)
    or type(request.created) ~= "string" then
    return "invalid `name` or `created`: expected those of a listed dead letter"
  end
  return queue_problem(request.queue)
end

--- `body` is JSON: { action, queue, name, created, yes }. To discard, `yes` is true, or the name of production servers.
---@param page zklua.Page
---@param body string
---@return table|nil, string|nil message, string|nil code
function M.handle(page, body)
  local request = json.decode(body) --[[@as table]]
  local problem = request_problem(request)
  if problem then
    return nil, problem, "USAGE"
  elseif not page.write then
    return nil, "the web UI is read-only; restart it with `zklua page --write`", "READONLY"
  elseif request.action == "discard" and request.yes ~= (page.production or true) then
    return nil, "confirmation required to discard a dead letter", "CONFIRM"
  end
  local letter, message, code = read(page.client, request.queue, request.name)
  if letter and core.format_zxid(letter._stat.czxid) == request.created then
    message, code = select(2, letter[METHODS[request.action]](letter))
  elseif letter == false and page.client:exists(paths.child(request.queue .. "-failed", request.name)) then
    message, code = ("no permission to read the dead letter %s"):format(request.name), "NOAUTH"
  elseif letter ~= nil then
    code = "LOST"
  end
  if code == "LOST" then
    message = ("%s was already retried or discarded by another client; nothing was changed"):format(request.name)
  end
  return not code and { name = request.name } or nil, message, code
end

return M
