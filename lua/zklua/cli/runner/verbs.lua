--- Verbs as the executable runs them: one of the command line, those of standard input's lines, and those of
--- the console. Each function returns the exit status.
local errors = require "zklua.base.errors"
local reasons = require "zklua.base.reasons"
local screens = require "zklua.cli.display.screen"
local shells = require "zklua.cli.shell.shell"
local statuses = require "zklua.cli.shell.status"
local uv = require "luv"

local M = {}

-- What asks the person at the terminal, while the session lives on; nil where nobody sits.
local function asker(runtime)
  if uv.guess_handle(0) ~= "tty" or uv.guess_handle(2) ~= "tty" then
    return nil
  end
  return function(question)
    local event = runtime:event()
    io.stderr:write(question)
    runtime.scheduler.when_readable(0, function()
      event:set()
    end)
    return event:wait() and io.read("*l") or nil
  end
end

-- Shows how far something has come, in one line of the terminal; nil where there is none.
local function progress()
  local screen = screens.of(2)
  if not screen.tty or screen.dumb then
    return nil
  end
  return function(text, last)
    io.stderr:write(screen:instead(text), last and "\n" or "")
  end
end

-- Whether the command holds something, or supervises another command.
local function is_holder(plan)
  for _, name in ipairs(require("zklua.cli.verbs.hold").names) do
    if name == plan.words[1] then
      return true
    end
  end
  local found, command = pcall(require, "zklua.command")
  return found and command.is_there
end

-- Returns the shell's `say`. A holder's messages must not block it. Other commands wait for the reader, so that none
-- of their messages is dropped or overtaken by their output. zkCli puts no program name in front.
local function sayer(runtime, plan)
  return function(text, is_problem)
    local screen = screens.of(2)
    text = plan.compat and screen:filter(text) .. "\n" or screen:message(text, is_problem)
    if plan.words and is_holder(plan) then
      runtime.write_stderr(text)
    else
      io.stderr:write(text)
    end
  end
end

-- The exit status, which zkCli has its own idea of.
local function status_of(plan, verbs, code)
  local verb = verbs.find(plan.words[1])
  if code and plan.compat then
    return verb and 1 or 127
  end
  return statuses.of(code, verb and verb.status and verb.status(plan.words))
end

-- Options of a shell, and the verbs that there are.
local function options_of(plan)
  local screen = screens.of(1)
  local verbs = plan.settings:over(require("zklua.cli.verbs"), plan.zkcli)
  local can_leaf = screen.tty and uv.guess_handle(0) == "tty"
  return {
    screen = screen, page = can_leaf and require("zklua.cli.display.pager").command(require("zklua")) or nil,
    find = verbs.find, near = verbs.near, groups = verbs.groups, settings = plan.settings,
    json = plan.json, compat = plan.compat, readonly = plan.no_writes, show_progress = progress(),
    zkcli = plan.zkcli, exact = plan.literal,
  }, verbs
end

local function new_shell(runtime, plan)
  local options, verbs = options_of(plan)
  options.ask, options.no_newline, options.say = asker(runtime), plan.no_newline, sayer(runtime, plan)
  return shells.new(runtime, require("zklua"), options), verbs
end

--- `zklua` at a terminal.
---@param host table  see runner.lua
function M.run_console(runtime, plan, host)
  local options, verbs = options_of(plan)
  local consoles = require("zklua.cli.console.console")
  consoles.new(runtime, require("zklua"), { host = host, verbs = verbs, shell = options }):loop()
  return statuses.SUCCESS
end

--- `zklua < FILE`: runs its lines; the exit status, that of the first that failed.
---@return integer
function M.run_all(runtime, plan)
  local shell, verbs = new_shell(runtime, plan)
  return statuses.of(require("zklua.cli.console.batch").run(shell, verbs))
end

-- Whether a signal has ended the command, and no write of it has an unknown outcome. A message names the request
-- that was in flight after the reason.
local function is_clean_interruption(message)
  return message:sub(1, #reasons.SIGNAL) == reasons.SIGNAL and not select(2, errors.without_uncertainty(message))
end

--- Runs the verb and tells what went wrong: the exit status.
---@param plan zklua.CommandLine
---@return integer
function M.run(runtime, plan)
  local shell, verbs = new_shell(runtime, plan)
  local _, message, code = shell:run(plan.words)
  -- Who has pressed Ctrl-C, as live verbs end, need not be told, nor who reads no further, as `head`.
  if code and not is_clean_interruption(message)
    and not message:find("^OUTPUT: .*: Broken pipe$") then
    shell:note(message, true)
  end
  return shell.status or status_of(plan, verbs, code)
end

return M
