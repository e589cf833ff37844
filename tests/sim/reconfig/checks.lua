--- The rules for a history with reconfigurations: those of every ensemble, and two more.
local core = require("zklua.core")
local checks = require("sim.ensemble.checks")
local histories = require("sim.core.history")
local lists = require("sim.reconfig.lists")
local zx = require("sim.ensemble.chronicle").zx

local M = {}

local function refusal(txn, operation, list, result)
  local allowed = {
    NEWCONFIGNOQUORUM = true, RECONFIGINPROGRESS = true,
    BADVERSION = operation.version ~= -1,
    BADARGUMENTS = not lists.ids(result, true)[1] or lists.is_grouped(list) and not operation.change.members,
  }
  for code, possible in pairs(allowed) do
    if possible and core.codes[code] == txn.code then
      return code
    end
  end
end

-- Each committed list is what its request makes of the list before it. Whether a request is refused depends on the
-- leader's connections, so this rule gives the reference tree each `outcome`.
local function changes(history, list)
  local requests, version = histories.requests(history), nil
  for _, txn in ipairs(history) do
    local request = txn.kind == "logged" and requests[txn.session] and requests[txn.session][txn.xid]
    local operation = request and request.operation
    if txn.kind == "completed" then -- without a transaction: see ledger.lua
      list, version = lists.parse(txn.list), txn.version
    elseif operation and operation.kind == "reconfig" and not histories.is_late(txn) then
      local result = lists.apply(list, operation.change)
      operation.outcome = { list = txn.list, code = refusal(txn, operation, list, result) }
      if not txn.list and not operation.outcome.code then
        return ("zxid %s refuses a valid reconfig with error %s"):format(zx(txn.zxid), tostring(txn.code))
      elseif txn.list and txn.list ~= lists.text(result, txn.zxid) then
        return ("zxid %s has the list %q, not %q"):format(zx(txn.zxid), txn.list, lists.text(result, txn.zxid))
      elseif txn.list and version and operation.version ~= -1 and operation.version ~= version then
        return ("zxid %s changes list %s, but required %s"):format(zx(txn.zxid), zx(version), zx(operation.version))
      elseif txn.list then
        list, version = result, txn.zxid
      end
    end
  end
end

--- A sync, and each later read of its session, sees all that any member had committed when the sync was submitted.
--- This holds across leaders. The rule "answers" checks that a read returns the state at the zxid of its reply.
function M.sync_and_read(history)
  local committed, floors, synced = 0, {}, {}
  for _, entry in ipairs(history) do
    if entry.kind == "logged" then
      committed = entry.zxid
    elseif entry.kind == "submit" and entry.operation.kind == "sync" then
      floors[entry.who .. ":" .. entry.xid] = committed
    elseif entry.kind == "reply" and entry.zxid then
      synced[entry.who] = not entry.code and floors[entry.who .. ":" .. entry.xid] or synced[entry.who]
      if entry.zxid < (synced[entry.who] or 0) then
        return ("request %d of %s is answered as of zxid %s, but %s was committed before its sync"):format(entry.xid,
          entry.who, zx(entry.zxid), zx(synced[entry.who]))
      end
    end
  end
end

--- True; or nil and the first rule that is broken, and how.
---@param list table  the first member list
function M.all(history, list)
  return checks.all(history, {
    { name = "member lists", check = function() return changes(history, list) end },
    { name = "sync and read", check = M.sync_and_read },
  })
end

return M
