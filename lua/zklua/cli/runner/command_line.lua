--- Reads the command line of the zklua executable. It decides nothing about the world: what it
--- returns is a plan, or a sentence about what is wrong with the line.
local program_options = require "zklua.cli.shell.program_options"

local command_line = {}

local unpack = require("zklua.base.compat").unpack

command_line.HELP = [[
usage: zklua [OPTIONS]                    start the console, or run commands from standard input
       zklua [OPTIONS] COMMAND [ARGS]     run one command (zklua help lists the commands)
       zklua [OPTIONS] SCRIPT [ARGS]      run a Lua script
       zklua [OPTIONS] run FILE [ARGS]    run a Lua script with any file name
       zklua [OPTIONS] -e CODE [ARGS]     run Lua code
       zklua server [...]                 run a server (see zklua server --help)

zklua is a command-line client and Lua runtime for ZooKeeper. It runs a command, such as `zklua ls /`,
or a Lua program, which loads the library with `require "zklua"`. SCRIPT is a file name that contains
'/' or ends in '.lua', or '-' for standard input; `run` accepts any file name.

  -s SERVERS    the servers for commands and zk.connect(): host:port,host:port/chroot,
                tls:host:port for TLS, or local:DIR; --server and -server are aliases
  -e CODE       run CODE, with the library in `zk`; may be repeated
  -timeout MS   the session timeout to request, in milliseconds
  -r            allow connecting to a read-only server
  --json        print one JSON object per line
  --compat      print output in zkCli's format
  --auth ID     authenticate as digest:USER:PASSWORD, or read that from @FILE (env: ZKLUA_AUTH)
  --request-max SIZE  largest request to send, such as 8M (default 1048575 bytes; env: ZKLUA_REQUEST_MAX);
                the servers' jute.maxbuffer must allow it
  --readonly    reject writes, in every client of this process: of commands, scripts and the console
  --literal     take paths literally: no wildcards and no backslash escapes
  -n            do not print a trailing newline
  --help        print this help
  --version     print the version

Without -s, the servers are taken from ZKLUA_SERVER, then from `server = "host:port"` in
~/.config/zklua/rc.lua, then from /etc/zklua.conf. If none of these is set, zklua uses local:, a private
server for the current user on this host, which starts on demand and stops automatically.

When invoked as zkCli.sh, zklua accepts zkCli's arguments, connects to localhost:2181 by default, and
prints output in zkCli's format.

On SIGINT or SIGTERM, zklua cleans up and exits. A second signal makes it exit immediately.

Exit status: 0 success, 1 ZooKeeper rejected the request or the program failed, 2 usage error,
3 no server is reachable, 4 a command timed out. Commands that run another program exit with its
status, and use 1, 2, and 64 and above for their own failures (see `zklua help lock`).
]]

---@class zklua.CommandLine
---@field action "script"|"code"|"verb"|"console"|"help"|"version"
---@field servers string|nil  as named on the line
---@field session_timeout number|nil  seconds
---@field request_max integer|nil  bytes
---@field readonly boolean|nil  a server that can only read will do
---@field no_writes boolean|nil  verbs that write are refused
---@field auth string[]|nil  what --auth was given, in order
---@field file string|nil   of a script; "-" is standard input
---@field code string|nil
---@field words string[]|nil  of a verb
---@field own_words integer|nil  how many words are options of zklua itself, or their values
---@field json boolean|nil     how it prints
---@field compat boolean|nil
---@field zkcli boolean|nil  the program is called zkCli.sh
---@field literal boolean|nil  paths have no wildcards
---@field no_newline boolean|nil
---@field warnings string[]|nil  about the options that zkCli.sh skips
---@field arguments table<integer, string>  as a program's `arg`: 0 is its name, below are ours

-- Options by the name they are written with: what each does to the plan, given its value.
-- `nil, message` refuses the value.
local VALUED = {}

VALUED["-s"] = function(plan, value)
  if value == "" then
    return nil, "requires a value: host:port[,host:port...]"
  end
  plan.servers = value
  return true
end
VALUED["-server"], VALUED["--server"] = VALUED["-s"], VALUED["-s"]

VALUED["-timeout"] = function(plan, value)
  local timeout_ms = value:match("^%d+$") and tonumber(value)
  if not timeout_ms or timeout_ms < 1 or timeout_ms > 2 ^ 31 - 1 then
    return nil, "requires a positive number of milliseconds, not '" .. value .. "'"
  end
  plan.session_timeout = timeout_ms / 1000
  return true
end

VALUED["--request-max"] = function(plan, value)
  local problem
  plan.request_max, problem = require("zklua.session.request_max").parse(value)
  return plan.request_max, problem
end

VALUED["-e"] = function(plan, value)
  plan.code = plan.code and plan.code .. "\n" .. value or value
  return true
end

VALUED["--auth"] = function(plan, value)
  plan.auth = plan.auth or {}
  plan.auth[#plan.auth + 1] = value
  return true
end

local PLAIN = {
  ["-r"] = function(plan) plan.readonly = true end,
  ["-n"] = function(plan) plan.no_newline = true end,
  ["--json"] = function(plan) plan.json = true end,
  ["--readonly"] = function(plan) plan.no_writes = true end,
  ["--literal"] = function(plan) plan.literal = true end,
  ["--compat"] = function(plan) plan.compat = true end,
  ["--help"] = function(plan) plan.action = "help" end,
  ["-h"] = function(plan) plan.action = "help" end,
  ["--version"] = function(plan) plan.action = "version" end,
}

-- The options that may also be written as NAME=VALUE. Not --auth: src/main/title.c hides only a separate value.
local JOINED = { ["--server"] = true, ["--request-max"] = true }

-- Has the option words[i] take the word behind it: true, or nil and what is wrong.
local function read_value(plan, words, i)
  local ok, message = nil, "requires a value"
  if words[i + 1] then
    ok, message = VALUED[words[i]](plan, words[i + 1])
  end
  return ok, not ok and words[i] .. " " .. message or nil
end

-- Reads --request-max SIZE or --request-max=SIZE at words[i]. Returns the number of words that it took, 0 for any other
-- word; or nil and an error message.
local function read_request_max(plan, words, i)
  local value = words[i]:match("^%-%-request%-max=(.*)$")
  if not value and words[i] ~= "--request-max" then
    return 0
  end
  local ok, message = read_value(plan, { "--request-max", value or words[i + 1] }, 1)
  return ok and (value and 1 or 2), message
end

-- Returns the plan of the command at words[i]. --request-max may also follow its name.
local function read_verb(plan, words, i)
  local is_separator = require("zklua.cli.shell.words").SEPARATORS
  local has_options = true
  plan.action, plan.words = "verb", {}
  while words[i] do
    local taken, message = 0, nil
    has_options = has_options and not is_separator[words[i]]
    if has_options then
      taken, message = read_request_max(plan, words, i)
    end
    if not taken then
      return nil, message
    elseif taken == 0 then
      plan.words[#plan.words + 1] = words[i]
    end
    i = i + math.max(taken, 1)
  end
  return plan
end

-- Reads options from words[1] on; returns the index of the first word that is none.
local function read_options(plan, words)
  local i = 1
  while words[i] and words[i]:find("^%-.") do
    local word = words[i]
    if word == "--" then
      return i + 1
    elseif PLAIN[word] then
      PLAIN[word](plan)
    elseif VALUED[word] then
      local ok, message = read_value(plan, words, i)
      if not ok then
        return nil, message
      end
      i = i + 1
    elseif JOINED[word:match("^[^=]*")] then
      local ok, message = read_value(plan, { word:match("^([^=]*)=(.*)$") }, 1)
      if not ok then
        return nil, message
      end
    else
      local name = word:match("^[^=:]*") -- the value may be a password
      return nil, VALUED[name] and ("write %s VALUE with a space, not %s=VALUE"):format(name, name)
        or VALUED[name:sub(2)] and ("unknown option %s: write %s, with one dash"):format(name, name:sub(2))
        or "unknown option " .. name
    end
    i = i + 1
  end
  return i
end

-- Makes `complete LINE` look up paths on the servers that LINE names. The command itself must not choose servers,
-- because the web UI runs it too.
local function use_servers_of_line(plan)
  for i = 2, #plan.words do
    local typed, options = require("zklua.cli.shell.words").texts(plan.words[i], true), {}
    typed[#typed] = nil -- it may be incomplete
    read_options(options, typed)
    plan.servers, plan.readonly = options.servers or plan.servers, options.readonly or plan.readonly
  end
end

-- As the stand-alone lua does it: arg[0] is the program, arg[-1] the word before it.
local function shift(words, origin)
  local arguments = {}
  for i = 0, #words do
    arguments[i - origin] = words[i]
  end
  return arguments
end

-- zkCli ignores options that it does not know, and the command is the first word that is no option.
local function read_as_zkcli(words)
  local plan = { action = "verb", compat = true, zkcli = true, warnings = {} }
  local i = 1
  while words[i] and words[i]:find("^%-") do
    local option = words[i]
    if option == "-server" or option == "-timeout" or option == "--request-max" then
      local ok, message = read_value(plan, words, i)
      if not ok then
        return nil, message
      end
      i = i + 1
    elseif option == "-client-configuration" then
      table.insert(plan.warnings,
        option .. " has no effect: zklua does not read that file; use -server tls:HOST:PORT for TLS")
      i = i + 1
    elseif PLAIN[option] then
      PLAIN[option](plan)
    elseif option ~= "-waitforconnection" and option ~= "--" then -- a command always waits
      table.insert(plan.warnings, option:match("^[^=:]*") .. " has no effect: zkCli.sh has no such option")
    end
    i = i + 1
  end
  plan.servers = plan.servers or "localhost:2181"
  if plan.action == "verb" and not words[i] then
    plan.action, plan.arguments = "console", shift(words, 0)
  end
  plan.words, plan.own_words = { unpack(words, i) }, i - 1
  return plan
end

-- Code without any of these cannot read its arguments, or load other code that does.
local READS_ARGUMENTS = { "arg", "...", "require", "dofile", "load", "_G", "_ENV", "debug" }

---@param code string
---@return boolean
local function may_read_arguments(code)
  for _, text in ipairs(READS_ARGUMENTS) do
    if code:find(text, 1, true) then
      return true
    end
  end
  return false
end

--- Reads `words`, where words[0] is the name we were called by.
---@param words table<integer, string>
---@return zklua.CommandLine|nil plan
---@return string|nil message
function command_line.read(words)
  if (words[0] or ""):find("zkCli[^/]*$") then
    return read_as_zkcli(words)
  end
  local plan = {}
  local first, message = read_options(plan, words)
  if not first then
    return nil, message
  end
  if plan.action then
    return plan
  end

  local word = words[first]
  plan.own_words = first - 1
  if plan.code and word and not may_read_arguments(plan.code) then
    return nil, "the arguments after -e CODE are not run, and CODE does not read `arg`; remove them or -e CODE"
  elseif plan.code then
    plan.action = "code"
    plan.arguments = shift(words, first - 1)
    plan.arguments[0] = "-e"
    return plan
  elseif not word then
    plan.action, plan.arguments = "console", shift(words, 0)
    return plan
  elseif word == "run" then
    first = first + 1
    if not words[first] then
      return nil, "run requires a FILE argument"
    end
  elseif word == "server" then
    return nil, "options are not allowed before server: use zklua server [OPTIONS]"
  elseif not program_options.is_script(word) then
    plan, message = read_verb(plan, words, first)
    if plan and word == "complete" then
      use_servers_of_line(plan)
    end
    return plan, message
  end
  plan.action = "script"
  plan.file = words[first]
  plan.arguments = shift(words, first)
  return plan
end

return command_line
