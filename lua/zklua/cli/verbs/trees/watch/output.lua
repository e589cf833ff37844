--- `watch --output FILE`: keeps a file equal to a node's data, and runs COMMAND after each replacement.
---
--- A background task follows the node. The main task writes and runs COMMAND, so its retries need no server.
local acl_copy = require "zklua.client.acl.copy"
local advice = require "zklua.cli.shell.advice"
local check_options = require "zklua.cli.verbs.hold.check_options"
local each_change = require "zklua.cli.verbs.hold.each_change"
local health_check = require "zklua.cli.verbs.hold.health_check"
local hold = require "zklua.cli.verbs.hold.run"
local home = require "zklua.cli.shell.home"
local retry = require "zklua.contender.retry"
local targets = require "zklua.cli.verbs.trees.watch.target"
local uv = require "luv"

local RETRY_FIRST, RETRY_MAX = 1, 60 -- seconds until a failed write or COMMAND is retried; the delay doubles
local READ_RETRY = 1 -- seconds between attempts at the first read
local CHECK_TIMEOUT = 30 -- seconds
local UNREADABLE = { NOAUTH = true, TOOLARGE = true }

---@class zklua.watch.Output
---@field sh table  the shell
---@field client zklua.Client
---@field path string
---@field target zklua.watch.Target
---@field check { command: string, timeout: number }|nil
---@field rejected string|nil  identifies the write whose data has last failed the check
---@field changed zklua.Event  set when the node changes, and with `ended`
---@field live zklua.Live|nil  nil until the first read has succeeded
---@field ended { message: string|nil, code: string|nil }|nil  why the node can no longer be followed
---@field version integer|nil  the data version that the file contains, if known
---@field has_new_data boolean|nil  the node's data has changed since the file was last compared with it
---@field needs_initial_run boolean|nil  -i: COMMAND runs once the file is current, even if it was already
local Output = {}
Output.__index = Output

local M = {}

--- Sets `changed` at each change of the node, until an error that waiting cannot fix.
---@return nil, string|nil message, string|nil code
function Output:follow()
  local client, reported, last = self.client, nil, nil
  while not self.live do
    local live, message, code = client:live(self.path, { deadline = client:never() })
    if not live then
      if not UNREADABLE[code] and not retry.passes(client, code) then
        return nil, message, code
      elseif code ~= reported then
        reported = code
        self.sh:note(advice(assert(message)) .. "; retrying", true)
      end
      message, code = select(2, client.runtime:sleep(READ_RETRY))
      if code then
        return nil, message, code
      end
    end
    self.live = live
  end
  return self.live:each(function(data)
    if not data then
      self.sh:note(("%s does not exist; leaving %s unchanged"):format(self.path, self.target.name))
    elseif data ~= last then
      self.has_new_data, last = true, data
    end
    self.changed:set()
  end)
end

--- Runs the check on a copy of `data`, unless it has rejected this version before. Logs a rejection.
---@param data string
---@param stat zklua.Stat
---@param is_shared boolean
---@return boolean|nil passed, string|nil failure  a failure to write the copy, which is no rejection
function Output:passes_check(data, stat, is_shared)
  local check, name = self.check, self.target.name
  local id = ("%s %s"):format(stat.mzxid, stat.mtime) -- a new node repeats versions, and a new ensemble zxids
  if not check or id == self.rejected then
    return not check
  end
  local copy, failure = self.target:write_copy(data, is_shared)
  if not copy then
    return nil, failure
  end
  local passed, reason = health_check.run(self.client.runtime, check.command, check.timeout,
    { name = copy, env = { ZKLUA_FILE = copy, ZKLUA_PATH = self.path, ZKLUA_VERSION = stat.version } })
  uv.fs_unlink(copy)
  if passed == false then
    self.rejected = id
    self.sh:emit({ path = self.path, change = "rejected", file = name, version = stat.version, reason = reason })
    self.sh:note(("%s: version %d failed the check; leaving %s unchanged: %s"):format(self.path, stat.version, name,
      reason), true)
  end
  return passed
end

--- Replaces the file if the node is readable, and its data differs and passes the check.
---@return string|nil failure
function Output:write()
  local live, target = self.live, self.target
  if not live or live.error then
    return nil
  end
  local data, stat = live:get()
  if not data or not stat then
    return nil
  end
  local version = stat.version
  if not target:contains(data) then
    local has_file = uv.fs_stat(target.name)
    if has_file and data == "" and version == 0 then -- as from `ensure`, or `create -p` of a child
      return self.sh:note(("%s was created without data; leaving %s unchanged"):format(self.path, target.name))
    end
    local is_shared = false
    if not has_file then -- the ACL decides the mode of a new file
      local node, message = acl_copy.request(self.client, self.path, self.client:limits())()
      if not node then
        return advice(assert(message))
      elseif node.is_missing or node.stat and node.stat.mzxid ~= stat.mzxid then
        return nil -- the node's change causes the next attempt
      end
      is_shared = assert(node.world):find("r") ~= nil
    end
    local done, failure = self:passes_check(data, stat, is_shared)
    if done then
      done, failure = target:replace(data, is_shared)
    end
    if not done then
      return failure
    end
    self.sh:warn(failure)
    self.sh:emit({ path = self.path, change = "written", file = target.name, version = version })
    self.sh:flush() -- before COMMAND prints
  elseif self.has_new_data then
    target:notice_replacement()
  end
  self.version, self.has_new_data = version, live:get() ~= data -- it may have changed during the check
  if self.needs_initial_run then
    target.is_pending, self.needs_initial_run = true, false
  end
end

--- Updates the file and runs COMMAND until zklua is stopped. Returns the result of `watch`.
---@param run_command fun(data: string|nil, version: integer|nil): function|nil, string|nil
---@return true|nil, string|nil message, string|nil code
function Output:update(run_command)
  local target, has_started = self.target, false
  -- Delay a run that is still pending from before a restart, because the node may have newer data.
  local delay = target.is_pending and RETRY_FIRST or nil
  while true do
    local has_changed, message, code = self.changed:wait(delay)
    if code then
      return nil, message, code
    elseif self.ended then
      return nil, self.ended.message, self.ended.code
    end
    local failures = { (self:write()) }
    message, code = assert(self.client.runtime:current()):interrupted()
    if code then
      return nil, message, code
    elseif target.is_pending then
      local exit, failure = run_command(target:begin_run(), self.version)
      -- A COMMAND that never started is mistyped. One that has started before may be in the middle of a deployment.
      if exit and not (failure and has_started) then
        return exit()
      elseif not failure then
        target:clear_pending()
      end
      has_started = true
      failures[#failures + 1] = failure
    end
    local is_unfinished = failures[1] or self.live and self.live.error -- a read that recovers need not be a change
    delay = is_unfinished and (has_changed and RETRY_FIRST or math.min(2 * delay, RETRY_MAX)) or nil
    for _, failure in ipairs(failures) do
      self.sh:note(("%s; retrying in %d s"):format(failure, delay), true)
    end
  end
end

---@param sh table  the shell
---@param args table
---@param client zklua.Client
---@param command table|nil  see hold.apart
---@param target zklua.watch.Target
---@param check { command: string, timeout: number }|nil
---@return true|nil, string|nil message, string|nil code
local function keep_file(sh, args, client, command, target, check)
  local runtime = client.runtime
  local self = setmetatable({
    sh = sh, client = client, path = sh:path(args.path), target = target, changed = runtime:event(),
    needs_initial_run = args.initial, check = check,
  }, Output)
  local follower = runtime:spawn(function()
    local _, message, code = self:follow()
    self.ended = { message = message, code = code }
    self.changed:set()
  end)
  local ok, message, code = self:update(function(data, version)
    return each_change.run_command(sh, args, client, assert(command), data, version)
  end)
  follower:cancel()
  if self.live then
    self.live:close()
  end
  return ok, message, code
end

local with_command = hold.apart(keep_file, hold.background_client)

local function without_command(sh, args, target, check)
  local is_shared = sh:has_more_lines() -- the console has a session already
  local client, message, code = (is_shared and sh.client or hold.background_client)(sh)
  if not client then
    return nil, message, code
  end
  message, code = select(2, keep_file(sh, args, client, nil, target, check))
  if not is_shared then
    client:close()
  end
  return nil, message, code
end

---@param sh table  the shell
---@param args table
---@return true|nil, string|nil message, string|nil code
function M.run(sh, args)
  if args.output == "" or args.output == "-" then
    return nil, "watch: --output requires the name of a regular file", "USAGE"
  end
  local timeout, invalid = check_options.seconds(args, "check_timeout", CHECK_TIMEOUT)
  invalid = invalid or check_options.problem_of_command(args.check)
  if invalid then
    return nil, "watch: " .. invalid, "USAGE"
  end
  local check = args.check and { command = args.check, timeout = timeout }
  local target, problem = targets.open(home(args.output), args.command ~= nil)
  if not target then
    return nil, problem, "USAGE"
  elseif not args.command then
    return without_command(sh, args, target, check)
  end
  return with_command(sh, args, target, check)
end

return M
