--- Reads the state of processes from /proc. A process that does not exist has empty files and no children.
local M = {}

---@param pid integer|string
---@param name string  of a file in /proc/PID
---@return string
function M.read(pid, name)
  local file = io.open(("/proc/%s/%s"):format(pid, name))
  local text = file and file:read("*a")
  if file then
    file:close()
  end
  return text or ""
end

---@return string|nil  a letter as in ps(1); nil if the process does not exist
function M.state(pid)
  return M.read(pid, "stat"):match(".*%) (%a)")
end

--- Whether the process exists, and is not a zombie.
---@return boolean
function M.lives(pid)
  return not (M.state(pid) or "X"):find("[ZX]")
end

---@return integer[]  the children of its main thread
function M.children(pid)
  local list = {}
  for child in M.read(pid, ("task/%d/children"):format(pid)):gmatch("%d+") do
    list[#list + 1] = tonumber(child)
  end
  return list
end

---@param name string  as in /proc/PID/comm
---@return integer|nil
function M.child_named(pid, name)
  for _, child in ipairs(M.children(pid)) do
    if M.read(child, "comm") == name .. "\n" then
      return child
    end
  end
end

return M
