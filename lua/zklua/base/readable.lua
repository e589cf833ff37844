--- What `print` shows of the plain tables that calls return. Their metatables have a __tostring and
--- nothing else: to ipairs, #, table.concat, cjson and a comparison they are tables like others.
---
--- Whatever the program has made of them since, printing raises nothing.
local core = require "zklua.core"

local readable = {}

local SHOWN_MAX = 100 -- names
local DATA_MAX = 60 -- bytes
local WORDS_MAX = 300 -- bytes
local CONTROLS = "\194[\128-\159]" -- those of Unicode, beside %c
local YEAR_9999 = 253370764800000 -- milliseconds; os.date raises far behind it

--- A time of the server's, in milliseconds since 1970.
function readable.time(milliseconds)
  local is_time = type(milliseconds) == "number" and milliseconds >= 0 and milliseconds < YEAR_9999
  return is_time and os.date("!%Y-%m-%dT%H:%M:%SZ", math.floor(milliseconds / 1000))
    or tostring(milliseconds)
end

--- Data on one line: text that is short, else how much there is.
function readable.data(data)
  if type(data) ~= "string" then
    return tostring(data)
  end
  local text = data:gsub("\n", "\\n")
  local is_long = #text > DATA_MAX or text:find("%c") or text:find(CONTROLS)
  return is_long and ("%d bytes"):format(#data) or '"' .. text .. '"'
end

local function escape(character)
  return ("\\x%02X"):format(character:byte(-1))
end

--- What somebody has said of himself, or of what he has done, as a part of a message: not long, on its line, and with
--- nothing that a terminal would obey.
function readable.words(text)
  local line = text:sub(1, WORDS_MAX):gsub("%c", escape):gsub(CONTROLS, escape)
  return #text > WORDS_MAX and line .. "..." or line
end

local function printed(text_of)
  local meta = { __tostring = text_of }
  return function(value)
    return setmetatable(value, meta)
  end
end

--- Stats are made in C, with a metatable of their own.
function core.stat.__tostring(stat)
  return ("version %s, %s, %s children, changed %s%s"):format(tostring(stat.version),
    stat.null and "null" or tostring(stat.data_length) .. " bytes", tostring(stat.children_count),
    readable.time(stat.mtime),
    stat.ephemeral_owner and ", ephemeral, owner " .. tostring(stat.ephemeral_owner) or "")
end

--- A list of names or paths.
readable.names = printed(function(list)
  local texts = {}
  for i = 1, math.min(#list, SHOWN_MAX) do
    texts[i] = tostring(list[i])
  end
  return (texts[1] and table.concat(texts, ", ") or "(none)")
    .. (#list > SHOWN_MAX and (" and %d more"):format(#list - SHOWN_MAX) or "")
end)

--- { type =, path = } of what has happened to a node.
readable.event = printed(function(event)
  return ("%s %s%s"):format(tostring(event.type), tostring(event.path),
    event.code and (" (%s)"):format(tostring(event.code)) or "")
end)

--- { id =, host =, since = } of who stands in line; the host where the id does not say it.
readable.contender = printed(function(contender)
  if contender.unreadable then
    return readable.words(tostring(contender.path)) .. " (no permission)"
  end
  local id, host, since = readable.words(tostring(contender.id)), contender.host, contender.since
  if type(host) == "string" and not id:find(host, 1, true) then
    id = id .. " on " .. readable.words(host)
  end
  return since and ("%s since %s"):format(id, readable.time(type(since) == "number" and since * 1000 or since)) or id
end)

--- { id =, timeout = } of a session. Not its password, which is what it takes to go on with it.
readable.session = printed(function(session)
  return ("session %s, for %s s"):format(tostring(session.id),
    (tostring(session.timeout):gsub("%.0$", "")))
end)

local DEPTH_MAX = 5

local text_of_record

-- "{ op = "create", path = "/a" }": a list first, then fields by name.
local function record(value, depth)
  local meta = type(value) == "table" and getmetatable(value)
  if type(value) ~= "table" then
    return readable.data(value)
  elseif depth == DEPTH_MAX then
    return "{ ... }"
  elseif type(meta) == "table" and meta.__tostring and meta.__tostring ~= text_of_record then
    return tostring(value)
  end
  local names, texts = {}, {}
  for key in pairs(value) do
    names[#names + 1] = type(key) == "string" and key or nil
  end
  table.sort(names)
  for i = 1, #value do
    texts[i] = record(value[i], depth + 1)
  end
  for _, name in ipairs(names) do
    texts[#texts + 1] = name .. " = " .. record(value[name], depth + 1)
  end
  return texts[1] and "{ " .. table.concat(texts, ", ") .. " }" or "{}"
end

function text_of_record(value)
  return record(value, 1)
end

--- Any other result.
readable.record = printed(text_of_record)

return readable
