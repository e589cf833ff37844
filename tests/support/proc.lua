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

--- Whether any thread of the process has yet to end. Until then, it keeps its files, locks and ports, even if the main
--- thread is a zombie. This reads the thread count, because a listing of /proc/PID/task skips threads while others end.
---@return boolean
function M.lives(pid)
  local state, threads = M.read(pid, "status"):match("\nState:%s+(%a).*\nThreads:%s+(%d+)")
  return state ~= nil and (not state:find("[ZX]") or tonumber(threads) > 1)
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
