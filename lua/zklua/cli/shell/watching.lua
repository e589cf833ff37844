--- The `-w` of verbs that read, and the watches that the console has set.
---
--- A line of its own waits for the first event, prints it and ends; under --compat it does not wait,
--- for zkCli has gone by then. In the console the event is noted when it comes, once however many
--- watches it sets off, and `removewatches` takes off what was set.
local zkcli = require "zklua.cli.shell.zkcli"

local M = {}

---@class zklua.shell.Watch
---@field kind "data"|"child"|"persistent"|"recursive"
---@field path string
---@field stop fun(): boolean  takes it off; false when it was not there

-- All that this shell has set.
local function set_of(sh)
  local root = sh.root
  root.watches = root.watches or {}
  return root.watches
end
M.set_of = set_of

--- What a verb emits for an event, and how people see that.
function M.record(event)
  return { event = event.type, path = event.path }
end

function M.text(record)
  return ("%s %s"):format(record.event, record.path)
end

--- Says in the console what has happened; `printwatches off` keeps it quiet.
function M.note(sh, event)
  local text = sh.compat and zkcli.event(event.type, event.path)
  if sh.root.print_watches == false then
    return
  elseif text then
    sh:write(text .. "\n")
  elseif not sh.compat then
    sh:note(M.text(M.record(event)))
  end
end

local function take(watches, matches)
  local taken = {}
  for i = #watches, 1, -1 do
    if matches(watches[i]) then
      table.insert(taken, 1, table.remove(watches, i))
    end
  end
  return taken
end
M.take = take

-- Whether a watch that stays tells the same.
local function is_told(watches, event)
  for _, watch in ipairs(watches) do
    local below = watch.path == "/" and "/" or watch.path .. "/"
    if watch.kind == "persistent" and watch.path == event.path
      or watch.kind == "recursive" and event.type ~= "children"
      and (event.path .. "/"):sub(1, #below) == below then
      return true
    end
  end
  return false
end

-- What a read of the console is given for a watch: nil when there is one already.
local function in_console(sh, client, path, kind)
  local watches = set_of(sh)
  for _, watch in ipairs(watches) do
    if watch.path == path and watch.kind == kind then
      return nil
    end
  end
  local watch = { kind = kind, path = path }
  local function target(event)
    local mine = take(watches, function(other)
      -- That a node has gone is told to who watches its data and to who watches its children.
      return other == watch or event.type == "deleted" and other.path == path
        and (other.kind == "data" or other.kind == "child")
    end)
    if mine[1] and not is_told(watches, event) then
      M.note(sh, event)
    end
  end
  function watch.stop()
    return client:unwatch(path, target)
  end
  watches[#watches + 1] = watch
  return target, watch
end

local Reads = {}
Reads.__index = Reads

--- For the reads of one run of a verb.
---@param wanted boolean|nil  its `-w`
---@param kind "data"|"child"
function M.new(sh, wanted, kind)
  local waits = not sh:has_more_lines()
  return setmetatable({
    sh = sh, kind = kind, wanted = wanted and not (waits and sh.compat), waits = waits,
  }, Reads)
end

--- read(options) with a watch, if one is wanted: what it returns.
---@param client zklua.Client
---@param path string
---@param read fun(options: table|nil): any, any, any
function Reads:read(client, path, read)
  if not self.wanted then
    return read(nil)
  elseif self.waits then
    self.event = self.event or self.sh.runtime:event()
    return read({ watch = function(event)
      self.first = self.first or event
      self.event:set()
    end })
  end
  local target, watch = in_console(self.sh, client, path, self.kind)
  local result, stat, code = read(target and { watch = target })
  if result == nil and watch then
    take(set_of(self.sh), function(other)
      return other == watch
    end)
  end
  return result, stat, code
end

--- What the verb returns: at once, or after the event that it has to wait for.
function Reads:finish(ok, message, code)
  if not ok or not self.event then
    return ok, message, code
  end
  while not self.first do
    local woken, why, reason = self.event:wait()
    if not woken then
      return nil, why, reason
    end
  end
  local record = M.record(self.first)
  self.sh:emit(record, M.text(record))
  return true
end

return M
