--- What zkCli prints, letter by letter: for `--compat`, and for who has scripts that read it.
--- tests/cli/verbs/compat_spec.lua compares all of it with zkCli itself.
local core = require "zklua.core"

local M = {}

-- As Java prints a Date.
local function date(milliseconds)
  return os.date("%a %b %d %H:%M:%S %Z %Y", math.floor(milliseconds / 1000))
end

--- Eleven lines.
---@param stat zklua.Stat
function M.stat(stat)
  return table.concat({
    "cZxid = " .. core.format_zxid(stat.czxid),
    "ctime = " .. date(stat.ctime),
    "mZxid = " .. core.format_zxid(stat.mzxid),
    "mtime = " .. date(stat.mtime),
    "pZxid = " .. core.format_zxid(stat.pzxid),
    ("cversion = %d"):format(stat.cversion),
    ("dataVersion = %d"):format(stat.version),
    ("aclVersion = %d"):format(stat.aversion),
    "ephemeralOwner = " .. (stat.ephemeral_owner or "0x0"),
    ("dataLength = %d"):format(stat.data_length),
    ("numChildren = %d"):format(stat.children_count),
  }, "\n")
end

--- `text`, and with `stat` that below it.
function M.with_stat(text, stat)
  return stat and text .. "\n" .. M.stat(stat) or text
end

function M.list(names)
  return "[" .. table.concat(names, ", ") .. "]"
end

local EVENTS = {
  created = "NodeCreated", changed = "NodeDataChanged", deleted = "NodeDeleted",
  children = "NodeChildrenChanged",
  -- Of watches that are taken off, by their kind.
  data = "DataWatchRemoved", child = "ChildWatchRemoved", persistent = "PersistentWatchRemoved",
  recursive = "PersistentWatchRemoved",
}

--- nil for what zkCli does not tell.
---@param kind string  of an event, or of a watch that was taken off
function M.event(kind, path)
  local name = EVENTS[kind]
  return name and ("\nWATCHER::\n\nWatchedEvent state:SyncConnected type:%s path:%s")
    :format(name, path)
end

local SENTENCES = {
  NONODE = "Node does not exist: %s",
  NODEEXISTS = "Node already exists: %s",
  NOTEMPTY = "Node not empty: %s",
  NOCHILDRENFOREPHEMERALS = "Ephemerals cannot have children: %s",
  NOTREADONLY = "Not a read-only call: %s",
  INVALIDACL = "Acl is not valid : %s",
  NOAUTH = "Insufficient permission : %s",
  BADARGUMENTS = "Arguments are not valid : %s",
  BADVERSION = "version No is not valid : %s",
  NOWATCHER = "KeeperErrorCode = No such watcher for %s",
}

--- What it says of a failure; nil where we have better words.
---@param code string|nil
---@param path string|nil
function M.failure(code, path)
  local sentence = path and SENTENCES[code]
  return sentence and sentence:format(path)
end

return M
