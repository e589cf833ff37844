--- Every verb by its name. A folder holds what belongs together, a file per verb, and its init.lua
--- says in which order help shows them: `title`, `names`, and `aliases`, other names that people
--- type, each with the words that it stands for, and `hidden`, names that help leaves out. A verb is
--- loaded when it is used.
local unpack = require("zklua.base.compat").unpack

local M = {}

local GROUPS = {
  "nodes", "trees", "copies", "hold", "held", "past", "access", "quotas", "watches", "ensemble", "console",
}

--- The groups in the order of help: { folder, title, names, aliases }.
function M.groups()
  local groups = {}
  for i, folder in ipairs(GROUPS) do
    groups[i] = require("zklua.cli.verbs." .. folder)
    groups[i].folder = folder
  end
  return groups
end

local folders, aliases = {}, {} -- by name
for _, group in ipairs(M.groups()) do
  for _, names in ipairs({ group.names, group.hidden }) do
    for _, name in ipairs(names) do
      folders[name] = group.folder
    end
  end
  for name, words in pairs(group.aliases or {}) do
    aliases[name] = words
  end
end

--- The verb called `name` and the name that it has in help, and for an alias the words that go
--- before others; nil when there is none.
---@param name string
---@return table|nil verb
---@return string|nil name
---@return string[]|nil words
function M.find(name)
  local words = aliases[name] or { name }
  local folder = folders[words[1]]
  if not folder then
    return nil
  end
  return require(("zklua.cli.verbs.%s.%s"):format(folder, words[1])), words[1], { unpack(words, 2) }
end

-- What people type who look for something that has another name here, or is a part of something: letters that are
-- alike would lead from "undelete" to "delete".
local MEANT = {
  unlock = { "locks" }, release = { "locks" }, holders = { "locks" }, owner = { "locks" },
  undelete = { "restore" }, undo = { "restore" }, recover = { "restore" }, revert = { "restore" },
  rollback = { "restore" }, log = { "history" }, audit = { "history" },
  sessions = { "top", "members" }, clients = { "top", "members" }, connections = { "top" }, cons = { "top" },
  leader = { "elections", "status" }, mntr = { "status" }, srvr = { "status" }, ruok = { "status" },
  kill = { "expire", "locks" }, disconnect = { "expire" }, kick = { "expire" },
  health = { "doctor", "status" }, check = { "doctor" }, migrate = { "preflight" },
  exists = { "stat" }, list = { "ls" }, children = { "ls" }, read = { "get" },
  mkdir = { "ensure" }, touch = { "create" }, add = { "create" }, write = { "set" }, update = { "set" },
  remove = { "delete", "deleteall" }, mv = { "cp" }, rename = { "cp" }, acquire = { "lock" },
  put = { "set", "queue" }, push = { "queue" }, pop = { "queue" }, take = { "queue" }, submit = { "task" },
  ui = { "page" }, web = { "page" }, webui = { "page" }, dashboard = { "page" },
  backup = { "dump",
    hint = "to back up a whole server, copy its data directory and run `zklua server --salvage COPY BACKUP`" },
}

--- The names of what may be meant by one that does not exist, the nearest first. The list may have a field
--- `hint`, with further advice.
---@param name string
---@return string[]
function M.near(name)
  local meant = MEANT[name:lower()]
  if meant then
    return meant
  end
  local distance = require "zklua.cli.display.distance"
  local near, far = {}, math.max(1, math.floor(#name / 3))
  for _, group in ipairs(M.groups()) do
    for _, one in ipairs(group.names) do
      local steps = distance(name:lower(), one:lower())
      if steps <= far or #name > 1 and one:lower():find(name:lower(), 1, true) == 1 then
        near[#near + 1] = { steps, one }
      end
    end
  end
  table.sort(near, function(a, b)
    return a[1] < b[1] or a[1] == b[1] and a[2] < b[2]
  end)
  local names = {}
  for i = 1, math.min(#near, 3) do
    names[i] = near[i][2]
  end
  return names
end

return M
