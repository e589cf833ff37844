--- `zklua page` for specs, and who asks it for things as a browser does, byte by byte: requests that no browser would
--- make are the ones that matter.
local json = require("zklua.cli.display.json")
local program = require("support.program")
local talk = require("support.talk")

local visitor = {}

---@class tests.Visitor
---@field process tests.Program
---@field port integer
---@field secret string
local Visitor = {}
Visitor.__index = Visitor

--- Starts it with these words in front of and behind the verb, and waits for its address.
---@param front string[]
---@param words string[]|nil
---@param options table|nil  program.start's
function visitor.start(front, words, options)
  local line = { program.zklua(), (table.unpack or unpack)(front) }
  line[#line + 1] = "page"
  line[#line + 1] = "--no-browser"
  for _, word in ipairs(words or {}) do
    line[#line + 1] = word
  end
  local process = program.start(line, options)
  local port, secret = process:says("http://127%.0%.0%.1:(%d+)/(%x+)/\n")
  return visitor.of(process, port, secret)
end

--- Who asks one that runs.
function visitor.of(process, port, secret)
  return setmetatable({ process = process, port = tonumber(port), secret = secret }, Visitor)
end

--- Who asks another port, at which there is no secret: paths begin with a slash.
function visitor.at(port)
  return setmetatable({ port = port }, Visitor)
end

--- Its address, for a browser: `place` is what stands behind the secret, as "#/tree/app".
function Visitor:address(place)
  return ("http://127.0.0.1:%d/%s/%s"):format(self.port, self.secret, place or "")
end

function Visitor:stop(signal)
  self.process:kill(signal or "sigterm")
  return self.process:finish()
end

-- The first line, the headers and the rest of what was answered.
local function split(text)
  local head, rest = text:match("^(.-\r\n)\r\n(.*)$")
  if not head then
    return nil
  end
  local answer = { status = tonumber(head:match("^HTTP/1%.1 (%d+)")), headers = {}, body = rest }
  for name, value in head:gmatch("\n([%w_-]+): ([^\r]*)") do
    answer.headers[name:lower()] = value
  end
  return answer
end

-- The chunks that are there in whole, and whether the last was among them.
local function dechunk(text)
  local parts, at = {}, 1
  while true do
    local size, from = text:match("^(%x+)\r\n()", at)
    size = size and tonumber(size, 16)
    if not size or #text < from + size + 1 then
      return table.concat(parts), false
    elseif size == 0 then
      return table.concat(parts), true
    end
    parts[#parts + 1] = text:sub(from, from + size - 1)
    at = from + size + 2
  end
end

-- The answer so far; and whether that is all of it.
local function read(connection)
  local answer = split(connection.input)
  if not answer then
    return nil, connection.ended ~= nil
  elseif answer.headers["transfer-encoding"] == "chunked" then
    local is_whole
    answer.body, is_whole = dechunk(answer.body)
    return answer, is_whole or connection.ended ~= nil
  end
  return answer, #answer.body >= tonumber(answer.headers["content-length"]) or connection.ended ~= nil
end

--- The bytes of a request. `path` lies below the secret, if it does not begin with a slash. A header that is false is
--- left out.
function Visitor:request(method, path, headers, body)
  path = path:sub(1, 1) == "/" and path or ("/%s/%s"):format(self.secret, path)
  local all = { Host = "127.0.0.1:" .. self.port }
  if body then
    all["Content-Type"], all["Content-Length"] = "application/json", #body
  end
  for name, value in pairs(headers or {}) do
    all[name] = value
  end
  local lines = { ("%s %s HTTP/1.1"):format(method, path) }
  for name, value in pairs(all) do
    lines[#lines + 1] = value and name .. ": " .. value or nil
  end
  return table.concat(lines, "\r\n") .. "\r\n\r\n" .. (body or "")
end

--- The answer to these bytes, on a connection of their own; nil where there was none.
---@return { status: integer, headers: table<string, string>, body: string }|nil
function Visitor:ask(bytes)
  local connection = talk.open(self.port)
  connection:write(bytes)
  local answer, is_whole
  talk.wait_until("an answer", function()
    answer, is_whole = read(connection)
    return is_whole
  end)
  connection:close()
  return answer
end

function Visitor:get(path, headers)
  return self:ask(self:request("GET", path, headers))
end

--- What an address of the API answers, and its status.
function Visitor:json(path)
  local answer = self:get("api/" .. path)
  return json.decode(answer.body), answer.status
end

--- Runs a verb: its records, and all lines that were sent.
---@param order table|string[]  ./api/run's, or the words alone
function Visitor:run(order)
  order = order[1] and { words = order } or order
  local answer = self:ask(self:request("POST", "api/run", nil, json.encode(order)))
  local records, lines = {}, {}
  for line in answer.body:gmatch("[^\n]+") do
    lines[#lines + 1] = assert(json.decode(line))
    records[#records + 1] = lines[#lines].record
  end
  return records, lines, answer
end

-- Streams ------------------------------------------------------------------------

local Stream = {}
Stream.__index = Stream

--- Begins a request whose answer comes bit by bit.
function Visitor:open(method, path, body)
  local connection = talk.open(self.port)
  connection:write(self:request(method, path, nil, body))
  return setmetatable({ connection = connection, at = 1 }, Stream)
end

function Visitor:live(query)
  return self:open("GET", "api/live?" .. query)
end

--- Waits for the next piece that matches; returns its captures.
function Stream:says(pattern)
  local found
  talk.wait_until("waiting for " .. pattern, function()
    local answer = read(self.connection)
    found = answer and { answer.body:find(pattern, self.at) }
    return found and found[1] or self.connection.ended
  end)
  assert(found and found[1], "ended without saying " .. pattern)
  self.at = found[2] + 1
  return (table.unpack or unpack)(found, 3)
end

--- The data of the next event of a kind.
function Stream:event(kind)
  return assert(json.decode((self:says("event: " .. kind .. "\ndata: ([^\n]*)\n\n"))))
end

function Stream:close()
  self.connection:close()
end

return visitor
