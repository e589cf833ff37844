--- A log in one order for all, with readers that go on after what they had last.
---
--- An entry is a node `PATH/entry-SEQ`. The transaction that makes it also sets PATH, whoever writes it, so that
--- readers follow one value and not a list: what they have is all there is when the last entry has its zxid. Numbers
--- follow each other but for what was trimmed, and other nodes that somebody has made there; then the list is read,
--- once.
---
--- A reader is a node `PATH-readers/NAME` with "NUMBER CZXID": of its last entry, and of PATH, for a journal that was
--- deleted and begun anew has the same numbers again. Whoever reads under a name holds the lock at that node.
---
--- Guarantees: one order for all; each reader has each entry at least once that is not trimmed before. Does not
--- guarantee once: what was had in the last moment of a program or session comes again (see reader.lua).
--- Errors: BADDATA (PATH has something else's data), LIMIT (its sequence counter is exhausted), a call's.
--- Connection loss and loss of the session: readers continue.
--- Cancelled: the place of the reader is noted, its lock given up. Costs: an entry one request, the first of an
--- object three; a reader two or three for each change, and one to note its place. Trimming: a list each tenth of
--- `keep`, some ten questions, and two requests for each hundred.
local by_caller = require "zklua.base.by_caller"
local check = require "zklua.base.check"
local colon = require "zklua.base.colon"
local exhausted = require "zklua.contender.parents.sequence_overflow"
local graces = require "zklua.client.grace"
local paths = require "zklua.base.path"
local readable = require "zklua.base.readable"
local readers = require "zklua.recipes.journal.reader"
local restricted_root = require "zklua.recipes.restricted_root"
local retry = require "zklua.contender.retry"
local sequence = require "zklua.base.sequence"

local AT_ONCE = readers.AT_ONCE
local SLACK = 0.1 -- of `keep`: so much longer some stay
local TRIMMED, TRIMMED_AT_ONCE = 1000, 100 -- entries by one call, and by one transaction

local STEMS = { "entry-" }

local OPTIONS = { keep = "seconds", grace = "grace" }
local APPEND = check.kinds({ repeatable = "boolean" })

local Journal = {}
Journal.__index = Journal

local M = {}

---@param options zklua.JournalOptions|nil
function M.new(client, path, options)
  paths.check_below_root(path, "path")
  options = check.options(options, OPTIONS)
  return setmetatable({ _client = client, _path = path, _entry = path .. "/entry-", _readers = path .. "-readers",
    _keep = options.keep or math.huge, _due = 0, _grace = graces.checked(client, options.grace) }, Journal)
end

-- The numbers of the first `count` entries from the number `from` on, in order.
local function numbers_of(self, from, count, limit)
  local listing, message, code = self._client:listing(self._path, limit)
  if code == "NONODE" then
    return {}
  elseif not listing then
    return nil, message, code
  end
  return (select(2, listing:lowest(math.min(count, listing:count()), { stems = STEMS, from = from })))
end

-- The number of the first entry from `number` on; false: there is none. The end of the journal costs no listing.
local function next_number(self, number, limit)
  local stat, message, code = self._client:exists(self._path, limit)
  if not stat then
    return stat, message, stat == nil and code or nil
  elseif sequence.next(stat) <= number and number < sequence.MAX then
    return false
  end
  local numbers
  numbers, message, code = numbers_of(self, number, 1, limit)
  return numbers and (numbers[1] or false), message, code
end

local function path_of(self, number)
  return ("%s%010d"):format(self._entry, number)
end

-- Writing ------------------------------------------------------------------------

-- Whether an entry was created before the write of the stat `latest`, by a clock that was more than `keep` ahead.
local function is_misdated(self, stat, latest)
  return stat.czxid < latest.mzxid and stat.ctime > latest.mtime + self._keep * 1000
end

-- Returns how many of the first `count` entries were created before `time`, in milliseconds; deleted ones count too.
-- With `latest`, a misdated entry is as old as the next one that is not.
local function count_older(self, numbers, count, time, limit, latest)
  local from, to, older = 1, count, 0
  while from <= to do
    local middle = math.floor((from + to) / 2)
    local stat, message, code = self._client:exists(path_of(self, numbers[middle]), limit)
    if stat == nil then
      return nil, message, code
    elseif stat and latest and is_misdated(self, stat, latest) then
      from = middle + 1
    elseif stat and stat.ctime >= time then
      to = middle - 1
    else
      from, older = middle + 1, middle
    end
  end
  return math.min(older, TRIMMED)
end

--- Deletes the entries that are too old at the write of the stat `latest`. After a failure, the next call continues.
--- A delete cannot depend on a node's age, so each batch is checked first. That leaves one round trip in which a
--- journal that is replaced and refilled would lose new entries.
local function trim(self, latest, limit)
  local client, keep, now = self._client, self._keep * 1000, latest.mtime
  self._due = now + keep * SLACK
  local numbers = numbers_of(self, 0, TRIMMED, limit)
  local oldest = numbers and numbers[1] and client:exists(path_of(self, numbers[1]), limit)
  local has_misdated = oldest and is_misdated(self, oldest, latest)
  if not oldest then
    return
  elseif has_misdated then
    numbers = numbers_of(self, 0, sequence.MAX, limit) or {}
  elseif oldest.ctime + keep * (1 + SLACK) > now then
    self._due = oldest.ctime + keep * (1 + SLACK)
    return
  end
  local count = count_older(self, numbers, #numbers, now - keep, limit, has_misdated and latest) or 0
  for first = 1, count, TRIMMED_AT_ONCE do
    local transaction, last = client:transaction(), math.min(first + TRIMMED_AT_ONCE - 1, count)
    local youngest = client:exists(path_of(self, numbers[last]), limit) -- a new journal has the same names
    if not youngest or youngest.ctime >= now - keep and not is_misdated(self, youngest, latest) then
      return
    end
    for i = first, last do
      transaction:delete(path_of(self, numbers[i]))
    end
    local ok, _, code = transaction:commit({ deadline = limit.deadline, fail_fast = limit.fail_fast,
      repeatable = by_caller })
    for i = first, code == "NOTEMPTY" and last or 0 do -- somebody's nodes are no reason to keep all
      ok = client:delete(path_of(self, numbers[i]),
        { recursive = true, missing_ok = true, deadline = limit.deadline, repeatable = by_caller })
    end
    if not ok then
      return
    end
  end
  self._due = count == TRIMMED and 0 or self._due -- there may be more
end

-- Whether this may be a journal: true, or nil, message, code. Each entry sets PATH, and what a counter has there,
-- say, would be gone.
local function may_begin(self, limit)
  local data, stat, code = self._client:get(self._path, limit)
  local numbers, message = data and {}, stat
  if data and sequence.next(stat) == sequence.MAX then
    return exhausted.failure(self._path)
  elseif data and data ~= "" then -- a note by hand, if there are entries
    numbers, message, code = numbers_of(self, 0, 1, limit)
    if numbers and not numbers[1] then
      return nil, ("BADDATA: %s is not a journal: the node contains %s"):format(self._path, readable.data(data)),
        "BADDATA"
    end
  end
  if numbers or code == "NONODE" or code == "NOAUTH" then -- who may write need not read
    self._begun = true
    return true
  end
  return nil, message, code
end

function Journal:append(data, options)
  check.value(data, "string", "data")
  local client, limit = self._client, self._client:limits(options, APPEND)
  local results, message, code = restricted_root(client, { self._path }, "append", limit)
  if results and not self._begun then
    results, message, code = may_begin(self, limit)
  end
  if not results then
    return nil, message, code
  end
  repeat
    results, message, code = client:transaction():create(self._entry, data, { sequential = true })
      :set(self._path, ""):commit({ deadline = limit.deadline, fail_fast = limit.fail_fast,
        repeatable = options and options.repeatable })
    local again = code == "NONODE"
    if again then -- no container: numbers would begin anew
      again, message, code = client:ensure(self._path, limit)
    elseif code == "NODEEXISTS" then
      again, message, code = retry.pass_number(client, self._path, limit.deadline)
    end
  until not again
  if not results then
    return nil, message, code
  end
  local number = sequence.after(self._entry, results[1].path)
  if number and sequence.is_exhausted(number) then -- readers would not see it, or the next one
    self._begun = nil
    local _, why = exhausted.undo(client, results[1].path, limit.deadline)
    return nil, why or select(2, exhausted.failure(self._path)), "LIMIT"
  end
  local wait = (self._due - results[2].stat.mtime) / 1000 -- longer than any trim sets it if the clock was set back
  if (wait <= 0 or wait > self._keep * (2 + SLACK) + 1) and self._keep < math.huge then
    trim(self, results[2].stat, limit)
  end
  if number then
    return number
  end
  return nil, ("LOST: the entry was appended to journal %s, but has since been deleted"):format(self._path), "LOST"
end

-- Reading ------------------------------------------------------------------------

--- At most `count` entries from `number` on, and the zxid of the last. That is asked for first: when it is there,
--- so are those before it. With `czxid`, there are none unless the journal's node still has that one.
function Journal:_read(number, count, limit, czxid)
  while true do
    local wanted, found = {}, {}
    for i = 1, count do
      wanted[i] = { "get", path_of(self, number + count - i) }
    end
    wanted[count + 1] = czxid and { "get", self._path }
    local results, message, code = self._client:read_parts(wanted, limit)
    if not results then
      return nil, message, code
    end
    local root = results[count + 1]
    if root and root.stat and root.stat.czxid ~= czxid then
      return found
    end
    for i = count, 1, -1 do
      local data, stat = results[i].data, results[i].stat
      if results[i].code == "NOAUTH" then -- skipping it would lose an entry
        if found[1] then
          break
        end
        return self._client.connection:failed("NOAUTH", nil, "journal", wanted[i][2])
      elseif data then
        found[#found + 1] = readable.record({ number = number + count - i, data = data, time = stat.ctime / 1000,
          path = wanted[i][2] })
        found.zxid = stat.czxid
      end
    end
    if found[1] then
      return found
    end
    number, message, code = next_number(self, number, limit)
    if not number then
      return number == false and found or nil, message, code
    end
  end
end

function Journal:read(number, options)
  check.value(number or 0, "count", "number")
  local found, message, code = self:_read(number or 0, AT_ONCE, self._client:limits(options))
  if found then
    found.zxid = nil
    return found
  end
  return nil, message, code
end

function Journal:each(name, fn, options)
  check.value(name, "string", "the first argument, reader,")
  check.value(fn, "function", "fn")
  options = check.options(options, { grace = "any" })
  return readers.each(self, paths.named(self._readers, name, "reader"), self._client.runtime:with_rollback(fn),
    graces.of_function(self._client, options.grace, self._grace))
end

function Journal:readers(options)
  local client, found = self._client, {}
  local ok, message, code = client:read_children(self._readers, nil, client:limits(options), function(path, data)
    found[paths.name(path)] = readers.parse(data)
  end, function(path)
    found[paths.name(path)] = false
  end)
  return ok and readable.record(found), message, code
end

function Journal:__tostring()
  return ("journal %s"):format(self._path)
end

colon(Journal, "journal")

return M
