--- Reads a data directory for `doctor`, and separates corrupt files from those that a server is still writing.
local files = require "zklua.cli.admin.doctor.files"
local limits = require "zklua.cli.admin.doctor.limits"
local load_directory = require "zklua.cli.shell.load_directory"
local shell_word = require "zklua.cli.display.shell_word"
local zoo_cfg = require "zklua.cli.admin.zoo_cfg"

--- Returns the snapshots and logs by name.
---@param directory zklua.admin.Files
---@return table<string, zklua.admin.File>
local function by_name(directory)
  local all = {}
  for _, list in ipairs({ directory.data.snapshots, directory.log.logs }) do
    for _, file in ipairs(list) do
      all[file.name] = file
    end
  end
  return all
end

---@param a zklua.admin.File
---@param b zklua.admin.File|nil
---@return boolean
local function is_unchanged(a, b)
  return b ~= nil and a.size == b.size and a.mtime == b.mtime
end

--- Reads the directory. If a recent file is incomplete, reads it again after a pause, and keeps the finding only
--- for files that did not change. Apache ZooKeeper can pause for longer while it writes a snapshot.
---@param sh zklua.Shell
---@param place zklua.admin.Directory
---@return zklua.admin.Files|nil, string|nil, string|nil
local function read(sh, place)
  local directory, message = files.read(place.data, place.log, place.config)
  ---@type table<string, zklua.admin.File>, boolean|nil
  local before, in_doubt = directory and by_name(directory) or {}, false
  for _, file in pairs(before) do
    in_doubt = in_doubt or file.fresh and file.wrong ~= nil
  end
  if in_doubt then
    local ok, why, code = sh.runtime:sleep(limits.WINDOW)
    if not ok then
      return nil, why, code
    end
    directory, message = files.read(place.data, place.log, place.config)
  end
  if not directory then
    return nil, message, "FILE"
  end
  directory.config_name = place.config_name
  for name, file in pairs(by_name(directory)) do
    if file.fresh and (not is_unchanged(file, before[name]) or directory.running and name:find("^snapshot")) then
      file.wrong = nil
    end
  end
  return directory
end

--- Returns why the data is not loaded for the dry run, or nil.
---@param directory zklua.admin.Files
---@return string|nil
local function reason_not_to_load(directory)
  local snapshots, logs = directory.data.snapshots, directory.log.logs
  local snapshot = snapshots[#snapshots] or { zxid = 0, size = 0 }
  local bytes = snapshot.size * (snapshot.packing == "" and 1 or limits.COMPRESSION)
  for i = #logs, 1, -1 do
    bytes = bytes + math.min(logs[i].size, logs[i].used)
    if logs[i].zxid <= snapshot.zxid then
      break
    end
  end
  if bytes > limits.DRY_RUN then
    local name = shell_word(directory.config_name or directory.where)
    return ("the data is too large; run `zklua server --check %s`"):format(name)
  end
end

--- Returns whether a server created, wrote or deleted a snapshot or log since `directory` was read.
---@param place zklua.admin.Directory
---@param directory zklua.admin.Files
---@return boolean
local function has_changed(place, directory)
  local before, after = by_name(directory), by_name(files.read(place.data, place.log) or directory)
  for name, file in pairs(before) do
    if not is_unchanged(file, after[name]) then
      return true
    end
    after[name] = nil
  end
  return next(after) ~= nil
end

--- Tries a server's start without changing or locking anything, and sets `directory.start`.
---@param sh zklua.Shell
---@param place zklua.admin.Directory
---@param directory zklua.admin.Files
---@return true|nil, string|nil, string|nil
local function dry_run(sh, place, directory)
  local reason = reason_not_to_load(directory)
  local config = place.config or directory.config
  local server, message, code = load_directory(sh, {
    data = place.data, log = place.log, dry_run = true, replay = reason == nil,
    trust_empty = zoo_cfg.switch(config, "snapshot.trust.empty") or files.awaits_first_snapshot(directory),
    is_member = directory.is_member, config_name = directory.config_name,
  }, config)
  if not server and code ~= "CORRUPT" and code ~= "FILE" then
    return nil, message, code
  elseif message and has_changed(place, directory) then
    reason = "a server wrote to the directory during the check"
  elseif code == "CORRUPT" then
    directory.start = { problem = message and message:match("[^\n]*") }
    return true
  end
  reason = reason or message
  if reason then
    sh:note("skipped the startup check: " .. reason, true)
  else
    directory.start = {}
  end
  return true
end

---@param sh zklua.Shell
---@param place zklua.admin.Directory
---@param try_start boolean|nil
---@param version string|false|nil  of the Apache ZooKeeper that runs on it
---@return zklua.admin.Files|nil, string|nil, string|nil
return function(sh, place, try_start, version)
  local directory, message, code = read(sh, place)
  if not directory then
    return nil, message, code
  end
  directory.version = version
  if not try_start then
    directory.start = false
    return directory
  end
  local ok
  ok, message, code = dry_run(sh, place, directory)
  return ok and directory, message, code
end
