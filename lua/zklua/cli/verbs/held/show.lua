--- What is held, for the verbs that tell it. They differ in the kinds of `c:inspect` that they show.
local addresses = require "zklua.cli.held.addresses"
local denials = require "zklua.cli.trees.denied"
local everybody = require "zklua.cli.held.everybody"
local inspect = require "zklua.cli.held.inspect"
local kinds = require "zklua.cli.held.kinds"
local lines = require "zklua.cli.verbs.held.lines"
local look_at = require "zklua.cli.held.look"
local places = require "zklua.cli.held.places"
local queues = require "zklua.cli.held.queues"
local removal = require "zklua.cli.verbs.held.removal"
local scrape = require "zklua.cli.verbs.held.scrape"
local search = require "zklua.cli.held.search"
local shell_word = require "zklua.cli.display.shell_word"
local view = require "zklua.cli.verbs.held.view"
local walks = require "zklua.cli.trees.walk"
local when = require "zklua.cli.display.when"

local unpack = require("zklua.base.compat").unpack

local M = {}

-- Behind "no elections found".
local ELSEWHERE = { elections = ". Elections of kazoo and Curator's LeaderSelector look like locks: run `zklua locks`" }

local AT_ONCE = 100 -- paths that are inspected, and shown together

local CROWDED = "LIMIT: the result is incomplete: %s has too many children to inspect. Name one of them to inspect it"

M.ARGUMENTS = { { "PATH*", "the paths to inspect, or to search below (default: the current node)" } }
M.LONG = { "-l --long", "show all details of each holder and waiter", overridden_by = { "--prometheus" } }
M.WATCH = view.OPTION

-- What is at each of these paths. Ephemeral nodes that could not be read and may be of our kinds count as denied.
local function inspect_all(self, list, ephemerals)
  local found, closed, code = inspect(self.client, list, self.look, ephemerals)
  if not found then
    return nil, closed, code
  end
  local things, wanted = {}, places.new(self.client, self.kinds)
  for _, of_path in ipairs(found) do
    for _, thing in ipairs(of_path) do
      things[#things + 1] = thing
    end
    for _, path in ipairs(of_path.unreadable or {}) do
      closed[#closed + 1] = ephemerals[path] and wanted:could_hold(path) and path or nil
    end
  end
  for _, path in ipairs(closed) do
    self.denied.add(path)
  end
  return things
end

local function emit(self, things)
  local sh = self.sh
  self.shared.addresses = addresses(self.sh, things, self.shared.addresses)
  local texts = not sh.json and not sh.args.long and lines.texts(things, sh.screen)
  for i, thing in ipairs(things) do
    sh:emit(thing, texts and texts[i] or nil)
    self.count = self.count + 1
    for _, one in ipairs(thing.kind == "queue" and { thing } or everybody({ thing })) do -- items are only counted
      if one.unreadable then
        self.denied.add(one == thing and "a part of " .. one.path or one.path)
      end
    end
    for _, task in ipairs(thing.tasks or {}) do
      if task.unreadable then
        self.denied.add(("%s/Status/%s"):format(thing.path, task.name))
      end
    end
    self.limit = self.limit or thing.kind == "unknown" and CROWDED:format(thing.path) or nil
  end
end

-- Emits all that is below a path: true, or nil, message, CODE.
local function show_below(self, path)
  local found, message, code = search.find(self.client, path, self.kinds, self.is_quiet, self.owner, self.shared)
  if not found then
    return nil, message, code
  end
  local list, told = found.paths, { [path] = false }
  if self.is_nested and list[1] ~= path then
    table.insert(list, 1, path)
  end
  for from = 1, #list, AT_ONCE do
    local things
    things, message, code =
      inspect_all(self, { unpack(list, from, math.min(from + AT_ONCE - 1, #list)) }, found.ephemerals)
    if not things then
      return nil, message, code
    end
    emit(self, kinds.choose(things, self.kinds, told))
  end
  self.denied = found.denied.first and found.denied or self.denied -- a walk has met the same paths
  self.limit, self.advice = found.stopped or self.limit, not self.is_nested and found.advice
  return true
end

-- Fails if the result is known to be incomplete. With -w that is a part of the picture, and the command continues.
-- The search below a group only warns about its limit.
local function conclude(self)
  local sh, denied = self.sh, self.denied:message()
  sh:note(self.advice or "")
  local code = not sh.args.watch and (self.limit and not self.is_nested and "LIMIT" or denied and "NOAUTH")
  sh:note(code ~= "NOAUTH" and denied or "", true)
  sh:note(code ~= "LIMIT" and self.limit or "", true)
  if code then
    return nil, code == "LIMIT" and self.limit or denied, code
  end
  return true
end

-- Whether one of these is at the path itself, and not only at one of its children.
local function is_at(things, path)
  for _, thing in ipairs(things) do
    if thing.path == path then
      return true
    end
  end
  return false
end

-- Whether a child of the group at `path` has children or may have some, so that more members may be found below it.
local function has_subtree(self, path, things)
  for _, thing in ipairs(things) do
    if thing.kind == "unknown" then -- too many children
      return false
    end
  end
  local is_member, is_found = {}, false
  for _, one in ipairs(everybody(things)) do
    is_member[one.path] = not one.code
  end
  local function choose(parent, names)
    local others = {}
    for _, name in ipairs(places.new(self.client, self.kinds):choose(parent, names)) do
      others[#others + 1] = not is_member[parent .. "/" .. name] and name or nil
    end
    return others
  end
  local function closed()
    is_found = true
  end
  walks.new(self.client, path, { depth = 1, choose = choose, closed = closed }):visit(math.huge, function(node)
    is_found = is_found or node.depth == 1 and node.children_count > 0
  end)
  return is_found
end

-- Returns the elections at `path`, if an argument names that path without a wildcard.
local function named_elections(sh, path, things)
  local is_named, elections = false, {}
  for _, word in ipairs(sh.args.path) do
    is_named = is_named or sh:path(word) == path
  end
  for _, thing in ipairs(is_named and things or {}) do
    elections[#elections + 1] = thing.kind == "election" and thing.path == path and thing or nil
  end
  return elections
end

-- The end of "no queues found". A queue with only dead letters is not listed, because scripts wait for empty output.
---@param self table
---@param path string
---@return string
local function dead_letters(self, path)
  local dead = self.kinds.queue and path ~= "/" and queues.dead_letters(self.client, path)
  return dead and dead.count > 0 and ("; it has %s dead letter%s: run `zklua queue failed %s`")
    :format(when.count(dead.count), dead.count == 1 and "" or "s", shell_word(path)) or ""
end

-- Why there is nothing at a path where somebody looks for locks: it is a queue.
local function say_nothing(self, path, things)
  for _, thing in ipairs(things or {}) do
    for verb, its in pairs(kinds.OF) do
      if its[thing.kind] then
        return self.sh:note(("%s: use `%s %s` to inspect it"):format(path, verb, shell_word(path)))
      end
    end
  end
  self.sh:note(("no %s found%s%s"):format(self.name, path == "/" and "" or " at or below " .. path,
    ELSEWHERE[self.name] or dead_letters(self, path)))
end

-- What is at each of the paths that were given, or else below it. `members` lists both, to hide no ephemeral node.
local function show(sh, name, look, owner)
  local list, shared = sh.args.path, {}
  return sh:each(list[1] and list or { "." }, function(client, path)
    local self = { sh = sh, client = client, name = name, kinds = kinds.OF[name], is_quiet = kinds.QUIET[name],
      look = look, owner = owner, shared = shared, count = 0, denied = denials.new(), limit = nil, advice = nil }
    local things, ok, message, code
    if list[1] and path ~= "/" then
      things, message, code = look(client, path)
      if code == "NONODE" then -- as after the last one in a line has gone
        sh:note(("no %s found at %s, which does not exist%s"):format(name, path, dead_letters(self, path)))
        return true
      elseif not things then
        return nil, message, code
      end
      local mine = kinds.choose(things, self.kinds, { [path] = false })
      if is_at(mine, path) then
        self.is_nested = name == "members" and not things.search_below and has_subtree(self, path, things)
        emit(self, self.is_nested and {} or mine)
        if not (things.search_below or self.is_nested) then
          return conclude(self)
        end
      elseif name == "locks" then
        emit(self, named_elections(sh, path, things))
      end
    end
    ok, message, code = show_below(self, path)
    if not ok then
      return nil, message, code
    elseif self.count == 0 and not self.denied.first and not self.limit then
      say_nothing(self, path, things)
    end
    return conclude(self)
  end)
end

--- `run` of a verb.
---@param name string
---@param look function|nil  what look.lua does, for a verb that knows more
---@param owner function|nil  see search.find
function M.run(name, look, owner)
  look = look or look_at
  return function(sh, args)
    local function list(here)
      return show(here, name, look, owner)
    end
    if removal.is_wanted(args) then
      return removal.run(sh, args)
    elseif args.watch then
      return view.run(sh, list)
    elseif args.prometheus then
      return scrape.run(sh, name, args.path, list)
    end
    return list(sh)
  end
end

--- `text` of such a verb: with -l, for the others are written by lines that stand in columns.
function M.text(record, _, sh)
  return lines.details(record, sh.screen)
end

return M
