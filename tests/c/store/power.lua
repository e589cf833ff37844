--- The power goes off behind every call that one operation makes of the disk, and each time a start
--- has to make something right of what is left.
local files = require("c.store.files")

local power = {}

local IMAGES = 8 -- of each crash: what was not synced is there, or not

-- What a start has shown is there in the next one, also if the power fails before anything is written.
local function start_once_more(image, options, seed, before)
  image:crash(seed)
  local opened, report, recovered = files.open(image, options)
  assert(opened, report.text)
  opened:close()
  assert(recovered.zxid == before.zxid and recovered.chain == before.chain,
    ("%d was there, and then %d"):format(before.zxid, recovered.zxid))
end

--- `act` gets the open store and returns 0 when all of it went well; `judge` gets what a start on an
--- image recovered, and its store.
---@param disk table     as it is before
---@param options table  of store.open
---@param act fun(opened: table): number
---@param judge fun(recovered: table, opened: table)
---@param images number|nil
---@param first number|nil  the first call after which the power fails; default 1
---@return number calls  how many there were
function power.fails_in(disk, options, act, judge, images, first)
  for call = first or 1, 1000 do
    local used = disk:clone()
    local opened = assert(files.open(used, options))
    used:set({ power_off = used:calls() + call })
    local status = act(opened)
    for seed = 0, images or IMAGES do
      local image = used:clone()
      if seed > 0 then
        image:crash(call * 100 + seed)
      end
      local again, report, recovered = files.open(image, options)
      assert(again, ("call %d, image %d: %s"):format(call, seed, report.text))
      judge(recovered, again)
      local killed = image:clone()
      assert(again:close() == 0, "blocks are left")
      for k = 1, seed == 0 and 4 or 0 do
        start_once_more(killed:clone(), options, call * 100 + k, recovered)
      end
    end
    opened:close()
    collectgarbage() -- the collector does not see the size of a disk's files
    if status == 0 then
      return call
    end
  end
  error("it never ended")
end

return power
