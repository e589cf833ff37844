--- A line of contenders as one sees it who does not stand in it.
local dialects = require "zklua.contender.dialect"
local exhausted = require "zklua.contender.parents.sequence_overflow"
local layouts = require "zklua.layouts.layouts"
local revocation = require "zklua.contender.revocation"
local readable = require "zklua.base.readable"
local paths = require "zklua.base.path"
local uuid = require "zklua.base.uuid"

local PATIENCE = 0.5 -- seconds for a name that only a message needs
local FRONT = 4 -- contenders that are tried from one listing, at first, to find one that is still there

local roster = {}

--- What a contender says of itself, made unique.
function roster.sign(data)
  return data .. " _c_" .. uuid(true)
end

local function unsigned(data)
  return (revocation.plain(data):gsub(" _c_[%x-]+$", ""))
end
roster.unsigned = unsigned

-- Sorted by arrival; {} when nobody ever came. With `count`, at most the first so many.
local function entries_of(line, deadline, count)
  local entries, message, code = line:read(deadline, nil, count)
  if not entries then
    if code == "NONODE" then
      return {}
    end
    return nil, message, code
  end
  local ok
  ok, message, code = exhausted.read_ages(line.client, line.path, entries, deadline)
  if not ok then
    return nil, message, code
  end
  table.sort(entries, exhausted.before)
  for i = #entries, (count or #entries) + 1, -1 do
    entries[i] = nil
  end
  return entries
end

--- What is known of a contender.
---@return zklua.Contender
function roster.contender(path, data, stat)
  local id = unsigned(data)
  return readable.contender({ id = id, path = path, since = stat.ctime / 1000, token = stat.czxid,
    host = layouts.host(id), session = stat.ephemeral_owner })
end
local contender = roster.contender

--- The contenders in order, each with what it says of itself.
---@return zklua.Contender[]|nil, string|nil, string|nil
function roster.contenders(line, deadline)
  local entries, message, code = entries_of(line, deadline)
  if not entries then
    return nil, message, code
  end
  local names = {}
  for i, entry in ipairs(entries) do
    names[i] = entry.name
  end
  return line.client:read_children(line.path, names, { deadline = deadline }, contender, function(path)
    return readable.contender({ path = path, unreadable = true })
  end)
end

-- Whether the line is empty. If so, `watch` is set when a contender arrives.
local function watch_if_empty(line, deadline, watch)
  local entries, message, code = line:read(deadline, watch, 1)
  if code == "NONODE" then
    local stat, why, what = line.client:exists(line.path, { deadline = deadline, watch = watch })
    if stat then
      line.client:unwatch(line.path, "data", watch)
    elseif stat == nil then
      return nil, why, what
    end
    return not stat
  elseif not entries then
    return nil, message, code
  elseif not entries[1] then
    return true
  end
  line.client:unwatch(line.path, "child", watch)
  return false
end

--- The first in line and its stat, false when there is none. `watch` is set when that may have changed; it
--- costs two requests.
---@return zklua.Contender|false|nil, zklua.Stat|string|nil, string|nil
function roster.first(line, deadline, watch)
  local client, count = line.client, FRONT
  while true do
    local entries, message, code = entries_of(line, deadline, count)
    if not entries then
      return nil, message, code
    end
    for _, entry in ipairs(entries) do
      local path = paths.child(line.path, entry.name)
      local data, stat, what = client:get(path, { deadline = deadline, watch = watch })
      if data then
        return contender(path, data, stat), stat
      elseif what ~= "NONODE" then
        return nil, stat, what
      end
    end
    if entries[count] then -- all of those have left, and there may be more
      count = 2 * count
    elseif not watch then
      return false
    else
      local empty, why, what = watch_if_empty(line, deadline, watch)
      if empty then
        return false
      elseif empty == nil then
        return nil, why, what
      end
    end
  end
end

--- The name of the first contender, if it can be read quickly.
---@return string|nil
function roster.first_name(line)
  local entries = line.client:present_session().connected and entries_of(line, line.client.runtime:now() + PATIENCE, 1)
  return entries and entries[1] and entries[1].name or nil
end

local function reads(entry)
  return dialects.shape(entry.name):find("/read$") ~= nil
end

--- Asks whoever is first, and the readers behind a reader, to give it up.
---@return true|nil, string|nil, string|nil
function roster.revoke(line, deadline)
  local entries, message, code = entries_of(line, deadline)
  for i, entry in ipairs(entries or {}) do
    if i > 1 and not (reads(entries[1]) and reads(entry)) then
      break
    end
    local asked, why, what = line.client:update(paths.child(line.path, entry.name), function(data)
      return revocation.ask(entry.name, data)
    end, { deadline = deadline, repeatable = true })
    if not asked and what ~= "NONODE" then -- else it has given it up just now
      return nil, why, what
    end
  end
  return entries and true, message, code
end

--- The message of BUSY: who has `what`, and since when, as far as that can be read quickly.
---@param what string  "lock /nightly"
---@param path string  of the node of whoever has it
---@param unread string  what to say in place of his name
---@param deleted string|nil  replaces `unread` if the node no longer exists
---@return string message, boolean is_deleted
function roster.busy(client, what, path, unread, deleted)
  local data, stat, code
  if client:present_session().connected then
    data, stat, code = select(2, client.runtime:shield(client.get, client, path, { timeout = PATIENCE }))
  end
  local name = data and unsigned(data) or code == "NONODE" and deleted or unread
  return ("BUSY: %s is held by %s%s"):format(what, name == "" and "an unknown client" or readable.words(name),
    data and " since " .. readable.time(stat.ctime) or ""), code == "NONODE"
end

return roster
