--- Warns when the users of a semaphore disagree about its number of permits.
---
--- A permit's name starts with a random id, in Curator's and kazoo's layout. The last 12 hexadecimal digits of zklua's
--- are TAG, the holder's number of permits, and where that number is from. So names keep their form, and the number is
--- deleted with its permit. A random id of another library looks like that once in 2^27.
local ignored = require "zklua.base.ignored"
local layouts = require "zklua.layouts.layouts"

local TAG, GIVEN, STORED = "5e3a9d", "0", "1"
local NUMBER_MAX = 0xfffff -- larger numbers are all written as this one
local EXAMINED = 4 -- permits with another number

local sizes = {}

local function tagged(number)
  return ("%s%05x"):format(TAG, math.min(number, NUMBER_MAX))
end

--- Returns `id`, from dialect.new_name, with the number of permits in it.
---@param id string
---@param number integer
---@param is_stored boolean  whether the number is that in the semaphore's node
---@return string
function sizes.mark(id, number, is_stored)
  return (id:gsub(("%x"):rep(12) .. "(%-?)$", tagged(number) .. (is_stored and STORED or GIVEN) .. "%1"))
end

--- Logs a disagreement, once for each semaphore and number.
---@param permits zklua.Permits
---@param number integer  this client's
---@param evidence string
function sizes.warn(permits, number, evidence)
  local client = permits.client
  ignored.warn_once(client, ("semaphore %s %d"):format(client:resolve(permits.path), number),
    ("semaphore %s: this client's number of permits is %d, but %s; use the same number in all clients"):format(
      permits.path, number, evidence))
end

--- Warns if a holder has another number. One that has read it from the node is not to blame for a later change there.
---@param permits zklua.Permits
---@param number integer
---@param is_stored boolean  as for `mark`
---@param listing zklua.core.Listing  of the permits that are held
---@param deadline number
function sizes.compare(permits, number, is_stored, listing, deadline)
  local has_stored = false
  for _, name in ipairs((listing:lowest(EXAMINED, { containing = TAG, lacking = tagged(number) }))) do
    local digits, source = name:gsub("%-lease%-", ""):match(TAG .. "(%x%x%x%x%x)([01])" .. ("%d"):rep(10) .. "$")
    if source == GIVEN then
      sizes.warn(permits, number, ("another holder uses %d"):format(tonumber(digits, 16)))
      return
    end
    has_stored = has_stored or source == STORED
  end
  local data = has_stored and not is_stored and permits.client:get(permits.path, { deadline = deadline })
  local stored = data and layouts.number(data)
  if stored and stored ~= number then
    sizes.warn(permits, number, ("another holder uses %d, which the node stores"):format(stored))
  end
end

return sizes
