--- The disk of a simulated member: trees, the log, two epochs. Jobs are done in order, each in a few
--- steps that happen wholly or not at all; a crash keeps any number of the first steps.
local Disk = {}
Disk.__index = Disk

local M = {}

--- An empty disk. With `abstains`, its member has db.autocreate=false.
---@param abstains boolean|nil
function M.new(abstains)
  return setmetatable({
    abstains = abstains or false,
    accepted_epoch = 0,
    current_epoch = 0,
    trees = {}, -- { zxid, bytes }, the newest last
    log = {}, -- { zxid, payload }: all behind the oldest tree
    lists = nil, -- the text of the last "lists" job
  }, Disk)
end

local function cut(list, zxid)
  for i = #list, 1, -1 do
    if list[i].zxid <= zxid then
      break
    end
    list[i] = nil
  end
end

local function add_tree(disk, tree)
  if not disk.trees[1] or disk.trees[#disk.trees].zxid < tree.zxid then
    disk.trees[#disk.trees + 1] = tree
  end
end

local JOBS = {}

function JOBS.append(_, entry)
  return {
    function(disk)
      disk.log[#disk.log + 1] = entry
    end,
  }
end

function JOBS.epochs(_, held)
  return {
    function(disk)
      disk.accepted_epoch = held.accepted_epoch
    end,
    function(disk)
      disk.current_epoch = held.current_epoch
    end,
  }
end

-- Trees first: one that is newer than the end of the log would be found again.
function JOBS.truncate(self, held)
  if not self:has(held.zxid) then
    return {}
  end
  return {
    function(disk)
      cut(disk.trees, held.zxid)
    end,
    function(disk)
      local last = disk.log[#disk.log]
      cut(disk.log, last and math.floor((held.zxid + last.zxid) / 2) or 0)
    end,
    function(disk)
      cut(disk.log, held.zxid)
    end,
  }
end

-- A whole tree takes the place of everything.
function JOBS.renew(_, held, tree)
  return {
    function(disk)
      cut(disk.trees, held.zxid)
      cut(disk.log, held.zxid)
    end,
    function(disk)
      add_tree(disk, tree)
    end,
    function(disk)
      disk.trees, disk.log = { tree }, {}
    end,
  }
end

function JOBS.lists(_, text)
  return {
    function(disk)
      disk.lists = text
    end,
  }
end

function JOBS.reload()
  return {}
end

-- A snapshot beside the log, so that a start reads less.
function JOBS.tree(_, _, tree)
  return {
    function(disk)
      add_tree(disk, tree)
    end,
  }
end

--- Whether a log can end there.
function Disk:has(zxid)
  for _, list in ipairs({ self.log, self.trees }) do
    for i = #list, 1, -1 do
      if list[i].zxid == zxid then
        return true
      end
    end
  end
  return false
end

--- Does a job. With `steps`, only so many of its first ones, as a crash leaves it.
function Disk:carry_out(job, steps)
  local list = JOBS[job.kind](self, job.what, job.tree)
  for i = 1, math.min(steps or #list, #list) do
    list[i](self)
  end
end

--- What a member is told that it holds. Who has one transaction of an epoch has all before it: after
--- a crash between the two, the epoch is that of the log.
function Disk:held()
  local tree, last = self.trees[#self.trees], self.log[#self.log]
  if self.abstains and not self.trees[1] then
    return { accepted_epoch = self.accepted_epoch, current_epoch = self.current_epoch, zxid = -1 }
  end
  local zxid = math.max(tree and tree.zxid or 0, last and last.zxid or 0)
  local epoch = math.max(self.current_epoch, math.floor(zxid / 2 ^ 32))
  return {
    accepted_epoch = math.max(self.accepted_epoch, epoch),
    current_epoch = epoch,
    zxid = zxid,
  }
end

--- Whether it has got nothing from a leader yet.
function Disk:is_empty()
  local held = self:held()
  return held.zxid <= 0 and held.current_epoch == 0
end

--- Gives a server core what is there; `new` is the tree of one that has seen nothing.
function Disk:recover(server, new)
  local tree = self.trees[#self.trees] or new
  server:restore(tree.zxid, tree.bytes)
  for _, entry in ipairs(self.log) do
    if entry.zxid > tree.zxid then
      server:replay(entry.payload)
    end
  end
end

return M
