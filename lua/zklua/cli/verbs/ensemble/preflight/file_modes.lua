--- Warns if users other than the owner, such as a backup user, can read the data files but will not be able to read
--- zklua's. Apache ZooKeeper creates its files by the umask, and zklua by dataFileMode.
local uv = require "luv"

local M = {}

local GROUP, OTHERS = 8, 1 -- the place of a class in a mode
local READ, SEARCH = 4, 1

---@param mode integer
---@param class integer
---@param permission integer
---@return boolean
local function allows(mode, class, permission)
  return math.floor(mode / (class * permission)) % 2 == 1
end

--- Returns the mode of a file, or 0 if it is gone.
---@param name string
---@return integer
local function mode_of(name)
  local about = uv.fs_stat(name)
  return about and about.mode or 0
end

--- Returns whether the class can enter version-2 of the directory, and read a snapshot or transaction log there.
---@param top string
---@param class integer
---@return boolean
local function can_read(top, class)
  local directory, found = top .. "/version-2", false
  local entries = allows(mode_of(directory), class, SEARCH) and uv.fs_scandir(directory)
  local name = entries and uv.fs_scandir_next(entries)
  while name do -- to the end: luv frees the list there
    local is_data = name:find("^snapshot%.%x") or name:find("^log%.%x")
    found = found or is_data ~= nil and allows(mode_of(directory .. "/" .. name), class, READ)
    name = uv.fs_scandir_next(entries)
  end
  return found
end

---@param report zklua.preflight.Report
---@param config zklua.preflight.Config
function M.check(report, config)
  local keeps_group = allows(config.data_file_mode, GROUP, READ)
  local function has_readers(class)
    return can_read(config.data, class) or can_read(config.log, class)
  end
  local others = has_readers(OTHERS)
  if not others and (keeps_group or not has_readers(GROUP)) then
    return
  end
  local steps = {}
  steps[#steps + 1] = not keeps_group and "add dataFileMode=0640 to zoo.cfg" or nil
  steps[#steps + 1] = others and "make that user a member of the files' group" or nil
  report:add("warning", "file-mode", ("%s can read the snapshots and transaction logs, but only %s can read those that "
    .. "zklua writes (mode %04o)"):format(others and "every user" or "the group",
    keeps_group and "the owner and the group" or "the owner", config.data_file_mode),
    "if a backup job reads them as another user, " .. table.concat(steps, ", and "))
end

return M
