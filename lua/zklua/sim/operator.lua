--- A simulated operator who deletes nodes of other clients: single nodes, and subtrees as `deleteall` does.
---
--- The operator is not one of a trial's programs, so it is never paused or killed and does not count as a survivor.
local processes = require "zklua.sim.process"

local NAME = "operator"
local SUBTREE = 0.12 -- the chance, at each node with children, that its whole subtree is deleted
local PAUSE_MIN, PAUSE_MAX = 0.1, 2 -- seconds between two deletions
local SESSION_TIMEOUT = 30

local M = {}

---@class zklua.sim.Operator
---@field process table
---@field sessions table<string, boolean>  the ids of its sessions, which identify its deletions in the server's log

--- Descends from `path` along random children. Returns where it stopped, or nil if that node cannot be listed.
---@param c zklua.Client
---@param world table
---@param path string
---@return string|nil
local function choose(c, world, path)
  local names = c:children(path)
  if not names then
    return nil
  elseif not names[1] or world:random(NAME) < SUBTREE then
    return path
  end
  table.sort(names)
  return choose(c, world, path .. "/" .. names[world:pick(NAME, 1, #names)])
end

--- Starts the operator. It works until its process is killed.
---@param world table
---@param servers string
---@param paths string[]  it deletes these nodes and their descendants
---@return zklua.sim.Operator
function M.start(world, servers, paths)
  local sessions = {}
  ---@param zk zklua
  local function main(zk)
    local c = assert(zk.connect({ timeout = math.huge }))
    local function note_session()
      sessions[c:session().id] = true
    end
    note_session()
    c:on("state", function(state)
      return state == "connected" and note_session()
    end)
    while true do
      zk.sleep(PAUSE_MIN + world:random(NAME) * (PAUSE_MAX - PAUSE_MIN))
      local path = choose(c, world, paths[world:pick(NAME, 1, #paths)])
      if path then
        c:delete(path, { recursive = true })
      end
    end
  end
  return { sessions = sessions, process = processes.start(world, { name = NAME, main = main, servers = servers,
    connect = { session_timeout = SESSION_TIMEOUT, log = require("zklua.base.log").discard } }) }
end

return M
