--- What verbs work with: one connection, a place in the tree, and where results go. A command line
--- makes one for its verb, the console one for all of its lines.
---
--- A verb emits *records*, plain tables, and says elsewhere how one looks: as text, as zkCli's, as JSON.
--- So `--json` is there for every verb, and a program can be given records instead of text. Only
--- they go to standard output. What is said beside them, `note`, goes to standard error.
local advice = require "zklua.cli.shell.advice"
local invisible = require "zklua.cli.shell.invisible"
local invisible_arguments = require "zklua.cli.shell.invisible_arguments"
local json = require "zklua.cli.display.json"
local no_effect = require "zklua.cli.shell.no_effect"
local paths = require "zklua.base.path"
local screens = require "zklua.cli.display.screen"
local slashes = require "zklua.cli.shell.slashes"
local targets = require "zklua.cli.shell.targets"
local tasks = require "zklua.task.task"
local verbs = require "zklua.cli.shell.verb"
local visible = require "zklua.cli.display.visible"
local zkcli_commands = require "zklua.cli.shell.zkcli_commands"

local unpack = require("zklua.base.compat").unpack

local Shell = {}
Shell.__index = Shell

local M = {}

---@class zklua.Shell
---@field zk table           the library
---@field runtime table
---@field root zklua.Shell   itself; for a verb that runs, the one that all lines share
---@field cwd string         where relative paths begin
---@field json boolean       records go out as JSON
---@field compat boolean     and text is zkCli's
---@field yes boolean        nobody is asked
---@field must_confirm boolean|nil  a command with `confirms` asks even where it would not; see slashes.lua
---@field has_emitted boolean|nil  the running command has printed a record
---@field dry_run boolean
---@field readonly boolean   verbs that write are refused
---@field interactive boolean  a person sits at it: the console
---@field is_web_ui boolean|nil  its session is that of `zklua page`
---@field variables table|nil  the Lua variables of the console or batch
---@field screen zklua.display.Screen  where results go
---@field status integer|nil  what the program ends with, where a verb has run another program
---@field exact boolean|nil   paths have no wildcards or escapes: --literal
---@field zkcli boolean|nil   the program is called zkCli.sh, and parses commands as Apache's does
---@field verbatim boolean|nil  for one of zkCli's commands: paths are already checked, and are not normalized
---@field is_closed boolean|nil  zkCli's `close` was run, and no `connect` since
---@field data string|nil     the data directory of the servers, where a person has named it for all verbs
---@field past_access zklua.page.PastAccess|nil  limits what commands show of that directory; nil: they show all
---@field output_failure string|nil  why standard output does not take any more
---@field production string|nil  the name of the servers, if they are marked as production
---@field find fun(name: string): table|nil, string|nil, string[]|nil  as that of zklua.cli.verbs

---@class zklua.shell.Options
---@field find fun(name: string): table|nil
---@field near fun(name: string): string[]
---@field groups fun(): table[]  as that of zklua.cli.verbs
---@field settings table|nil  what rc.lua says, see settings.lua
---@field json boolean|nil
---@field compat boolean|nil
---@field zkcli boolean|nil
---@field exact boolean|nil
---@field no_newline boolean|nil  nothing behind the last line
---@field readonly boolean|nil
---@field interactive boolean|nil
---@field connect table|nil  options of zk.connect
---@field write fun(text: string)|nil  default: standard output, flushed
---@field screen zklua.display.Screen|nil  what `write` leads to; default: that of standard output, and
---  with a `write` no terminal
---@field page (fun(text: string): any)|nil  shows what is longer than the screen; see pager.lua
---@field say fun(text: string, is_problem: boolean|nil, plan: table|nil)|nil  default: standard error. `plan` comes
---  with the note of a dry run: { action = "delete /app", is_empty = true|nil }
---@field show_progress (fun(text: string, last: boolean|nil))|nil  a line that takes the place of the
---  one before; nil: nobody looks
---@field ask (fun(question: string, what: string): string|nil)|nil  a person's answer; nil: there is nobody to
---  ask. `what` is what it is about, alone
---@field take (fun(record: table))|nil  is given records instead of text; with `json`
---@field refuse (fun(name: string, verb: table, args: table): string|nil, string|nil)|nil  why a verb may not run
---  here, nor inside of another, and the code for that

local function nowhere() end

-- What was written is lost: the verb need not go on, and its waits end.
local function check_output(shell, ok, message)
  if not ok and not shell.output_failure then
    shell.output_failure = "OUTPUT: cannot write to standard output: " .. tostring(message)
    if shell._writer then
      shell._writer:cancel(shell.output_failure, "OUTPUT")
    end
  end
end

-- Who reads a live verb wants each line at once, and who sits at a terminal sees it in order. Else lines
-- that come together go together: a million of them in a million writes take twice the time.
local function to_stdout(text, shell)
  shell._writer = shell.runtime:current()
  check_output(shell, io.stdout:write(text))
  if shell.screen.tty then
    check_output(shell, io.stdout:flush())
  elseif not shell._due then
    shell._due = true
    shell.runtime:daemon(function()
      shell._due = false
      check_output(shell, io.stdout:flush())
    end)
  end
end

local function to_stderr(text, is_problem)
  io.stderr:write(screens.of(2):message(text, is_problem))
end

---@param options zklua.shell.Options
function M.new(runtime, zk, options)
  local self = setmetatable({
    runtime = runtime, zk = zk, cwd = "/",
    json = options.json or false, compat = options.compat or false, yes = false, dry_run = false,
    readonly = options.readonly or false, interactive = options.interactive or false,
    screen = options.screen or (options.write and screens.new(nowhere) or screens.of(1)),
    find = options.find, near = options.near, groups = options.groups, settings = options.settings,
    show_progress = options.show_progress, zkcli = options.zkcli, exact = options.exact,
    _no_newline = options.no_newline, _pending = "", _connect = options.connect or {},
    _take = options.take, _refuse = options.refuse, _warned = {},
    _ask = options.ask, _page = options.page, _write = options.write or to_stdout, _say = options.say or to_stderr,
  }, Shell)
  self.root = self
  return self
end

-- Servers --------------------------------------------------------------------

--- Another client, as zk.connect makes it; or nil, message, code.
function Shell:connect(...)
  local ok, client, message, code = pcall(self.zk.connect, ...)
  if not ok then -- what servers are called makes no sense
    return nil, (tostring(client):gsub("^%S+:%d+: ", "")), "USAGE"
  end
  return client, message, code == "TIMEOUT" and "NOTCONNECTED" or code
end

--- The client, connected when it is first asked for; or nil, message, code.
---@return zklua.Client|nil, string|nil, string|nil
function Shell:client()
  local root = self.root
  if not root._client then
    local client, message, code = self:connect(root._connect)
    if not client then
      return nil, message, code
    end
    root._client = client
    root.production = self:production_of(client)
  end
  return root._client
end

--- One more client of the same servers, for what has a session of its own.
---@param options table  of zk.connect, over those that this shell has
function Shell:another_client(options)
  local all = { auth = self:identities() }
  for _, source in ipairs({ self.root._connect, options }) do
    for key, value in pairs(source) do
      all[key] = value
    end
  end
  return self:connect(all)
end

--- Where a client would connect, as connect_string.parse writes it: zk.connect(...), and no session is begun.
--- Behind them the chroot, if there is one. Nil, message, "USAGE" where what names the servers makes no sense.
---@return string[]|nil, string|nil, string|nil
function Shell:endpoints_of(...)
  local ok, options = pcall(require("zklua.client.client").options, self.runtime, ...)
  if not ok then
    return nil, (tostring(options):gsub("^%S+:%d+: ", "")), "USAGE"
  end
  return options.endpoints, options.chroot
end

--- Those of the client, be it connected, on its way or yet to come.
function Shell:endpoints()
  local root = self.root
  local client = root._client
  if client then
    return client.connection.options.endpoints, client.connection.options.chroot
  end
  return self:endpoints_of(root._connect)
end

--- As whom we log in, for clients of other servers.
---@return { [1]: string, [2]: string }[]|nil
function Shell:identities()
  local root = self.root
  local client = root._client or root.interactive and self:client() or nil -- the console has its own
  return client and client.connection.credentials or root._connect.auth
end

--- The name of the servers of a client that are marked as production; nil for others.
function Shell:production_of(client)
  local settings = self.root.settings
  return settings and settings:production(client.connection.options.endpoints)
end

--- From now on verbs work with this one; nil: with the next that `client` makes. Returns the one before.
---@param options table|nil  of zk.connect, for that
function Shell:use(client, options)
  local root, before = self.root, self.root._client
  root._client, root._connect = client, options or root._connect
  return before
end

Shell.path, Shell.each = targets.path, targets.each

-- Results --------------------------------------------------------------------

--- One record of a verb's result.
---@param record table
---@param text string|nil  what people see of it, if not what the verb says
function Shell:emit(record, text)
  local ends_itself
  if self._take then
    self._again = false
    self._take(record)
    return
  elseif self.json then
    text = json.encode(record)
  elseif not text then
    local verb = self.verb
    text, ends_itself = (self.compat and verb.compat or verb.text)(record, self.args, self)
  end
  if text then
    -- What `-n` holds back is a line end of ours.
    self:write(ends_itself == true and not self.root._no_newline and text or text .. "\n")
    self.root._is_line_open = ends_itself == true and not self.root._no_newline and text:sub(-1) ~= "\n"
    self.has_emitted = true
  end
end

--- Text, line ends included. A terminal is given nothing of it that it would obey, but colours.
function Shell:write(text)
  local root = self.root
  self._again = false
  if root._is_line_open then -- binary data has no line end, unless other output follows
    text, root._is_line_open = "\n" .. text, false
  elseif root._no_newline then
    text = root._pending .. text
    root._pending = text:match("\n$") or ""
    text = text:sub(1, #text - #root._pending)
  end
  text = root.screen:filter(text)
  if self._held then
    self._held:write(text)
  else
    root._write(text, root)
  end
end

--- Whether a record is that of the one node that a verb was given, so that nobody has to be told which.
---@param record { path: string }
function Shell:is_alone(record)
  local list = self.args.path
  if type(list) ~= "table" or list[2] then
    return type(list) ~= "table"
  end
  local path = self:path(list[1] or ".")
  return record.path == path or record.path == path:gsub("\\(%p)", "%1")
end

--- The line above what belongs to a node, where a verb was given several: "/app/a:"; else nothing.
---@param record { path: string }
---@return string
function Shell:heading(record)
  return self:is_alone(record) and "" or self.screen:paint("path", record.path) .. ":\n"
end

--- A line to whoever looks on, beside the result. The message of a failure that has none is "".
---@param text string
---@param is_problem boolean|nil  something went wrong
---@param plan table|nil  for the note of a dry run; see the option `say`
function Shell:note(text, is_problem, plan)
  self:flush()
  if text == "" then
    return
  end
  local root = self.root
  root._say(root.screen:filter(text), is_problem, plan)
end

--- Sets the number of the piped line that runs next.
---@param number integer
function Shell:begin_line(number)
  self._place, self._warned = ("line %d: "):format(number), {}
end

--- Prints a warning about the input, with the number of a script's line. A repeated command warns only once.
---@param text string|nil
function Shell:warn(text)
  local root = self.root
  text = text and (root._place or "") .. "warning: " .. text
  if text and (root.interactive or not root._warned[text]) then
    root._warned[text] = true
    self:note(text)
  end
end

--- Runs fn, which gives the screen to a program, and says behind it what there is to say meanwhile, by us
--- and by the log: it would stand in the middle of a text, and go with that screen.
---@param fn fun(...): any, string|nil, string|nil
function Shell:undisturbed(fn, ...)
  local root, runtime, held = self.root, self.runtime, {}
  local say, hook = root._say, runtime.log_hook
  root._say = function(text, is_problem)
    held[#held + 1] = { say, text, is_problem }
  end
  runtime.log_hook = function(level, message)
    held[#held + 1] = { require("zklua.session.messages").write, runtime, level, message }
  end
  local result, message, code = fn(...)
  root._say, runtime.log_hook = say, hook
  for _, call in ipairs(held) do
    call[1](call[2], call[3], call[4])
  end
  return result, message, code
end

--- Shows what is held back, for a pager or for lines to come: before something else than this shell writes
--- to the same place, or to know that it has arrived: true, or nil, message, "OUTPUT".
---@return true|nil, string|nil, string|nil
function Shell:flush()
  if self._held then
    self._held:release()
  end
  local root = self.root
  check_output(root, io.stdout:flush())
  return not root.output_failure or nil, root.output_failure, root.output_failure and "OUTPUT"
end

--- The lines of a file, `-` for standard input: see lines.lua.
---@param name string
---@return table|nil, string|nil, string|nil
function Shell:lines(name)
  return require("zklua.cli.shell.lines").open(self.runtime, name, (require("zklua.cli.shell.input").limit(self)))
end

--- Whether the session lives on behind this line, and standard input is for the next: in the console,
--- and where lines come from a file.
function Shell:has_more_lines()
  return self.interactive or self.console ~= nil
end

--- Before what cannot be undone: true when it may be done, else nil, message, code. A person is asked,
--- and types the name of servers that are production; where there is nobody, `--yes` has to be there.
---@param what string  "delete /app and the 1,234 nodes below it"
---@param client zklua.Client|nil  of the servers that change, if they may be others than the shell's
function Shell:confirm(what, client)
  local root = self.root
  if self.yes then
    return true
  elseif not root._ask then
    return nil, ("confirmation required: use --yes to %s"):format(what), "USAGE"
  end
  self:flush()
  what = visible.line(what)
  local name = client and self:production_of(client) or root.production
  local answer = root._ask(name and ("%s? This is production: type %q to confirm: "):format(what, name)
    or what .. "? [y/N] ", what)
  if name and answer == name or not name and answer and answer:find("^%s*[yY]") then
    return true
  end
  return nil, "cancelled: " .. what, "CANCELLED"
end

--- Whether this run only says what it would do; says it. "delete /app"
---@param what string
---@param is_empty boolean|nil  the action would change nothing
---@return boolean
function Shell:only_says(what, is_empty)
  if self.dry_run then
    self:note("would " .. what, nil, { action = self.root.screen:filter(what), is_empty = is_empty or nil })
  end
  return self.dry_run
end

-- Verbs ----------------------------------------------------------------------

local function unknown(self, name)
  local near = self.near(name)
  return nil, ("unknown command '%s'%s; %s"):format(name,
    near[1] and " (did you mean " .. table.concat(near, ", ") .. "?)" or "",
    near.hint or "run `help` for a list of commands"), "USAGE"
end

-- What is wrong with an argument that has to be a node's path, or nil. An empty one is a variable of a
-- script that is not set, and must not mean the root. Outside of the console there is no place that others
-- are relative to.
local function path_problem(self, verb, args)
  for _, argument in ipairs(verb.arguments or {}) do
    local target, _, shown = verbs.argument_of(argument)
    local given = shown == "PATH" and args[target] or nil
    for _, word in ipairs(type(given) == "table" and given or { given }) do
      local problem = word == "" and "is empty" or paths.problem(self:path(word))
        or self.cwd == "/" and not self:has_more_lines() and not word:find("^[/.]") and "must begin with /"
          .. (word:find("^[%w.-]+:%d+") and "; to name a server, put -s SERVERS before the command" or "")
      if problem then
        return ("the path %q %s"):format(word, problem)
      end
    end
  end
end

-- What a verb's failure is to who expects zkCli's words.
local function in_other_words(self, args, message, code, command)
  if not self.compat then
    return advice(message, command)
  end
  local path = type(args.path) == "table" and args.path[#args.path] or args.path
  return require("zklua.cli.shell.zkcli").failure(code, path and self:path(path)) or message
end

local function ended(held, ok, ...)
  if not ok then
    held:release()
    error((...), 0)
  end
  held:finish()
  return ...
end

-- Runs a verb whose output may end up in a pager. Those that it runs write into the same.
local function run_held(self, verb, args)
  local root = self.root
  if self._held or not root._page then
    return verb.run(self, args)
  end
  self._held = require("zklua.cli.display.pager").new(self.runtime, self.screen, function(text)
    root._write(text, root)
  end, root._page)
  return ended(self._held, xpcall(verb.run, tasks.keep_trace(self.runtime:current() or {}), self, args))
end

-- What was asked of a session that had expired meanwhile is asked once more, of the next one, if that can
-- harm nobody and nothing of it was shown.
local function run_verb(self, verb, args)
  self._again = verbs.can_repeat(verb, args)
  local ok, message, code = run_held(self, verb, args)
  if code == "SESSIONEXPIRED" and self._again then
    self._again = false
    return run_held(self, verb, args)
  end
  return ok, message, code
end

--- Runs a verb: true, or nil, message, CODE. "USAGE" is the code of words that make no sense.
---@param words string[]  its name first
---@return boolean|nil, string|nil, string|nil
function Shell:run(words)
  local verb, name, before = self.find(words[1])
  if not verb then
    self:warn(invisible.warning("the command's name", words[1], ""))
    return unknown(self, words[1])
  end
  local rest = { unpack(before) }
  for i = 2, #words do
    rest[#rest + 1] = words[i]
  end
  local args, problem
  local is_zkclis = self.zkcli and zkcli_commands.has(name) and (name == words[1] or verb.writes ~= nil)
  if verbs.asks_for_help(rest) and not (is_zkclis and verb.writes and rest[2]) then
    self:write(verbs.help(name, verb) .. "\n")
    return true
  elseif is_zkclis then
    args, problem = zkcli_commands.read(self, name, verb, rest, name ~= words[1])
  else
    args, problem = verbs.read(name, verb, rest)
    problem = problem or path_problem(self, verb, args)
  end
  invisible_arguments.check(self, words, verb, args)
  local code = "USAGE"
  if not problem and self._refuse then
    problem, code = self._refuse(name, verb, args)
  end
  if problem then
    return nil, problem, code
  elseif self.readonly and verbs.writes(verb, args) then
    return nil, ("%s is a write command, which --readonly does not allow"):format(name), "READONLY"
  elseif verb.command and (self.dry_run or args.dry_run) then
    return nil, ("%s does not support --dry-run: its effects cannot be predicted"):format(name), "USAGE"
  end
  if no_effect.remove_defaults(self, verb, args, args.is_zkcli_syntax and {} or { unpack(words, 2) }) then
    rest = verbs.words_of(verb, args) -- a second process may parse them again
  end
  problem = no_effect.problem(self, name, verb, args)
  if problem then
    return nil, problem, "USAGE"
  end
  -- What holds for this run alone: a verb can run others, and several can run at a time.
  local root = self.root
  local here = setmetatable({
    root = root, words = { name, unpack(rest) }, verb = verb, args = args, _held = self._held,
    json = self.json or args.json or false, yes = self.yes or args.yes or false,
    dry_run = self.dry_run or args.dry_run or false,
    exact = self.exact or args.literal or is_zkclis, verbatim = is_zkclis,
    _typed = not (self.compat or verb.runs_others) and words[1], -- the command to name in errors
  }, { __index = root })
  local ok, message
  ok, message, code = slashes.check(here, root._ask ~= nil)
  if ok then
    ok, message, code = run_verb(here, verb, args)
  end
  if not ok then
    return nil, in_other_words(self, args, message, code, here._typed), code
  end
  return here:flush()
end

return M
