--- What a verb is, and how its words are read. lua/zklua/cli/verbs has a file per verb; each returns a
--- table with these fields, from which come the reading of its options, its help, completion, and
--- the reference:
---
---   summary    what it does, in a line that begins in lower case
---   arguments  { { "PATH+", "nodes to print" }, ... }: one; `?` one or none; `+` some; `*` any number.
---              The checks go by these names: PATH is a node, and is completed as one; FROM and TO are a copy's source
---              and destination; only DATA may be empty. See slashes.lua and no_effect.lua
---   options    { { "-s --stat", "also the stat" }, { "-v --version N", "..." }, ... }. With
---              `repeatable = true` an option can be given several times, and its field of `args` is a list.
---              `choices` lists the values that completion offers for it. `range = { least = 0, most = 255 }`
---              makes any other N a usage error; either bound is optional
---   common     optional: those of M.COMMON that may have no effect, as { { "--dry-run", only = ... }, ... }
---   details    more about it, with examples, for `help VERB`
---   writes     true: it changes what is on the servers, and --readonly refuses it; or function(args)
---              that says so
---   destroys   true, or function(args): it deletes or overwrites, so slashes.lua checks PATH, FROM, TO and the chroot
---   confirms   true, or function(args): with `sh.must_confirm` it always asks first, so slashes.lua does not
---   runs_others  true: it runs lines or functions of others, of which only they know whether they write
---   command    optional: what the words behind `--` are, which go to `args.command` as they stand;
---              with a `?` there need not be any
---   command_only  optional: as `only` below, for those words
---   command_is_data  optional: function(args), true where those words are appended to `args.data` instead; then
---              `args.is_verbatim` is true, even without any
---   status     optional: function(words) that gives { CODE = exit status } where it is another than
---              status.lua has
---   words      optional: function(words, verb) that gives back what an old way of writing means
---   complete   optional: function(sh, place) that lists what the argument at that place can be, when
---              it is no node
---   run        function(sh, args): true, or nil, message, CODE; "" is the message where the status says
---              it all. `args` has a field per argument and
---              option, by its longest name in lower case with `_` for `-`: a text, a list for `+` and
---              `*`, true for an option without a value. An option's N is a whole number
---   text       function(record, args, sh): what people see of a record that `run` has emitted; nil: nothing.
---              A second result, true: no line end goes behind it.
---              `sh.screen` knows how wide it is there, and paints
---   compat     the same as zkCli prints it, where that is another text
---
--- An argument or option that can be without effect declares when, and no_effect.lua then reports a usage error before
--- `run`. An option needs no declaration if it only shapes the output or the exit status, or if its request is met
--- anyway, such as --yes where nothing asks. Of a repeated option, the last value is used.
---
---   only           { "to `queue put`", function(args, sh) }: where it has an effect
---   overridden_by  { "--status", "--list" }: the options with which it has none
---   requires       "--check" or "--dialect dubbo": the option without which it has none, also in an alias
---   selects        true, or function(args): the option says what to do or to what, so it is an error also if an alias
---                  gives it. Any other option of an alias is a default, and is dropped where it has no effect
local argparse = require "argparse"
local words = require "zklua.cli.shell.words"

local unpack = require("zklua.base.compat").unpack

local M = {}

--- Every verb has these; see shell.lua.
M.COMMON = {
  { "--json", "print one JSON object per line" },
  { "--yes", "do not ask for confirmation" },
  { "--dry-run", "show what would be done, without doing it" },
  { "--literal", "take paths literally: no wildcards and no backslash escapes" },
}

--- The `range` of a number that must fit into 64 bits.
M.INT64 = { most = 0x7fffffffffffffff }

--- The `common` field of a command that changes only the console or its session, and does so even in a dry run.
M.NO_DRY_RUN = { { "--dry-run", only = { "to commands that write", function() return false end } } }

--- Whether it changes what is on the servers.
---@param args table  what `read` has given
function M.writes(verb, args)
  if type(verb.writes) == "function" then
    return verb.writes(args)
  end
  return verb.writes or false
end

--- Whether it only reads, so that it can be run twice where it should have run once.
---@param args table  what `read` has given
function M.can_repeat(verb, args)
  return not (M.writes(verb, args) or verb.runs_others or args.command)
end

--- Whether the words behind a verb's name ask what it does; `-?` is how zkCli has it. -h
--- does so alone: with others it may be data, `set /a "$TEXT"`, that a script must not believe to be written.
function M.asks_for_help(list)
  for _, word in ipairs(list) do
    if word == "--" then
      return false
    elseif word == "--help" or word == "-?" or word == "-h" and #list == 1 then
      return true
    end
  end
  return false
end

-- "-v --version N" as { "-v", "--version" }, "N".
local function names_of(option)
  local names, value = {}, nil
  for word in option[1]:gmatch("%S+") do
    if word:sub(1, 1) == "-" then
      names[#names + 1] = word
    else
      value = word
    end
  end
  return names, value
end
M.names_of = names_of

--- Returns the name from which an option gets its key in `args`: the first long one.
---@param option table
---@return string
function M.long_name(option)
  local names = names_of(option)
  return names[1]:find("^%-%-") and names[1] or names[2] or names[1]
end

--- Returns an option's key in `args`: "dry_run" for "--dry-run".
---@param name string
---@return string
function M.field_of(name)
  return (name:gsub("^%-+", ""):gsub("%-", "_"))
end

-- A word such as -5 is none of our options: it goes past argparse with a byte in front.
local function guard_numbers(verb, list)
  for _, option in ipairs(verb.options or {}) do
    if option[1]:find("^%-%d") then
      return list
    end
  end
  local guarded = {}
  for i, word in ipairs(list) do
    guarded[i] = (word:find("^%-%d") or word:find("^%z")) and "\0" .. word or word
  end
  return guarded
end

local function unguard(value)
  if type(value) == "string" then
    return (value:gsub("^%z", ""))
  elseif type(value) == "table" then
    for i, one in ipairs(value) do
      value[i] = unguard(one)
    end
  end
  return value
end

local function whole(text)
  local number = text:match("^%z?(%-?%d+)$")
  if number then
    return tonumber(number)
  end
  return nil, ("invalid number %q: expected an integer"):format(text)
end

--- Returns the version of a node that `text` gives, or nil and an error message.
---@param text string
---@return integer|nil, string|nil
function M.version(text)
  local number, problem = whole(text)
  if number and (number < -2 ^ 31 or number >= 2 ^ 31) then
    return nil, ("invalid version %s: expected an integer from -2147483648 to 2147483647"):format(unguard(text))
  end
  return number, problem
end

local function add_options(parser, options, hidden)
  for _, option in ipairs(options) do
    local names, value = names_of(option)
    local one = value and parser:option(table.concat(names, " ")) or parser:flag(table.concat(names, " "))
    one:description(option[2]):hidden(hidden or false)
    if value then
      one:argname(value)
    end
    if option.repeatable then
      one:count("*")
    end
    if value == "N" then
      one:convert(names[#names] == "--version" and M.version or whole)
    end
  end
end

-- "PATH+" as "path", "+".
local function argument_of(argument)
  local name, count = argument[1]:match("^([%w:-]+)([?+*]?)$")
  return name:lower():gsub("[:-]", "_"), count, name
end
M.argument_of = argument_of

local parsers = setmetatable({}, { __mode = "k" }) -- by command; building one costs more than most commands

local function parser_of(verb)
  if parsers[verb] then
    return parsers[verb]
  end
  local parser = argparse("zklua"):add_help(false)
  add_options(parser, verb.options or {})
  add_options(parser, M.COMMON, true)
  for _, argument in ipairs(verb.arguments or {}) do
    local target, count, shown = argument_of(argument)
    parser:argument(shown):target(target):args(count ~= "" and count or 1):description(argument[2])
  end
  parsers[verb] = parser
  return parser
end

--- "get [-s] [-w] PATH..."
function M.usage(name, verb)
  local parts = { name }
  for _, option in ipairs(verb.options or {}) do
    local names, value = names_of(option)
    parts[#parts + 1] = ("[%s%s]"):format(names[1], value and " " .. value or "")
  end
  for _, argument in ipairs(verb.arguments or {}) do
    local _, count, shown = argument_of(argument)
    local text = shown .. ((count == "+" or count == "*") and "..." or "")
    parts[#parts + 1] = (count == "?" or count == "*") and "[" .. text .. "]" or text
  end
  if verb.command then
    local text = "-- " .. verb.command:gsub("%?$", "") .. "..."
    parts[#parts + 1] = verb.command:find("?", 1, true) and "[" .. text .. "]" or text
  end
  return table.concat(parts, " ")
end

-- The words before the first `--`, and those behind it; nil: there is none.
local function split_command(list)
  for i, word in ipairs(list) do
    if words.SEPARATORS[word] then
      return { unpack(list, 1, i - 1) }, { unpack(list, i + 1) }
    end
  end
  return list, nil
end

-- Options of the program that people put behind a verb, which has none of that name, and how they are written.
local IN_FRONT = {
  ["-s"] = "-s SERVERS", ["-server"] = "-s SERVERS", ["--server"] = "--server SERVERS", ["--auth"] = "--auth ID",
  ["--readonly"] = "--readonly", ["--compat"] = "--compat", ["--request-max"] = "--request-max SIZE",
}

-- As `rm` has it.
local RECURSIVE = { ["-r"] = true, ["-R"] = true, ["--recursive"] = true }

-- What argparse says, as one line. It knows nothing of options in front of the verb.
local function problem_of(name, said, lacks_separator)
  local option = said:match("^unknown option '(%-%-?%a[%a-]*)'")
  local in_front = IN_FRONT[option]
  if in_front then
    return ("put %s before the command: zklua %s %s ..."):format(option, in_front, name)
  elseif name == "delete" and RECURSIVE[option] then
    return "use `deleteall` to delete a node recursively"
  elseif lacks_separator and said == "too many arguments" then
    return said .. "; to run a program, put -- before it"
  end
  return (said:gsub("\n", ". "))
end

-- Whether a word such as "-v" or "--version=3" names an option of the command.
local function declares(verb, word)
  local name = word:match("^[^=]*")
  for _, options in ipairs({ verb.options or {}, M.COMMON }) do
    for _, option in ipairs(options) do
      for _, one in ipairs((names_of(option))) do
        if one == name then
          return true
        end
      end
    end
  end
  return false
end

-- Returns the words with typographic dashes of options replaced. Data, and all that follows `--`, is left as typed.
local function with_hyphens(verb, list)
  local takes_data = verb.runs_others
  for _, argument in ipairs(verb.arguments or {}) do
    takes_data = takes_data or argument[1]:find("^DATA")
  end
  local normal, has_ended, has_path = {}, false, false
  for i, word in ipairs(list) do
    local option = words.hyphens(word)
    local is_data = has_ended or takes_data and has_path and option ~= word and not declares(verb, option)
    normal[i] = is_data and word or option
    has_ended, has_path = has_ended or word == "--", has_path or not option:find("^%-")
  end
  return normal
end

--- Reads the words behind a verb's name: what `run` is given, or nil and what is wrong with them.
---@param name string
---@param verb table
---@param list string[]
function M.read(name, verb, list)
  local command
  if verb.command then
    list, command = split_command(list)
    if not (command and command[1]) and not verb.command:find("?", 1, true) then
      return nil, ("%s: missing the command to run; put it after --\nusage: %s"):format(name, M.usage(name, verb))
    end
  end
  local normal = with_hyphens(verb, list)
  if verb.words then
    normal = verb.words(normal, verb)
  end
  local ok, args = parser_of(verb):pparse(guard_numbers(verb, normal))
  if not ok then
    local problem = problem_of(name, tostring(args), verb.command and not command)
    return nil, ("%s: %s\nusage: %s"):format(name, problem, M.usage(name, verb))
  end
  for key, value in pairs(args) do
    args[key] = unguard(value)
  end
  if command and verb.command_is_data and verb.command_is_data(args) then
    for _, word in ipairs(command) do
      table.insert(args.data, word)
    end
    args.is_verbatim, command = true, nil
  end
  args.command = command
  return args
end

--- Returns whether the words have the option with this key in `args`; also true if they cannot be parsed.
---@param verb table
---@param list string[]  need not be a complete command
---@param field string
---@return boolean
function M.has_option(verb, list, field)
  local args = M.read("", { options = verb.options, arguments = { { "WORD*", "" } }, command = "COMMAND?" }, list)
  return not args or args[field] ~= nil
end

--- Returns the words after the command's name from which `read` gives these `args`.
---@param verb table
---@param args table
---@return string[]
function M.words_of(verb, args)
  local list = {}
  local function add(prefix, value)
    for _, one in ipairs(type(value) == "table" and value or { value }) do
      list[#list + 1] = one == true and prefix:sub(1, -2) or prefix .. one
    end
  end
  for _, options in ipairs({ verb.options or {}, M.COMMON }) do
    for _, option in ipairs(options) do
      local name = M.long_name(option)
      add(name .. "=", args[M.field_of(name)])
    end
  end
  for _, argument in ipairs(verb.arguments or {}) do
    add("", args[argument_of(argument)])
  end
  add("", args.command and { "--", unpack(args.command) })
  return list
end

--- All that `help VERB` tells, as lines.
---@return string
function M.help(name, verb)
  local lines = { M.usage(name, verb), "  " .. verb.summary }
  local function add(rows)
    local width = 0
    for _, row in ipairs(rows) do
      width = math.max(width, #row[1])
    end
    for _, row in ipairs(rows) do
      lines[#lines + 1] = ("  %-" .. width .. "s  %s"):format(row[1], row[2])
    end
  end
  local rows = {}
  for _, argument in ipairs(verb.arguments or {}) do
    local _, _, shown = argument_of(argument)
    rows[#rows + 1] = argument[2] and { shown, argument[2] } or nil
  end
  for _, option in ipairs(verb.options or {}) do
    rows[#rows + 1] = { option[1]:gsub(" %-", ", -"), option[2] }
  end
  if rows[1] then
    lines[#lines + 1] = ""
    add(rows)
  end
  if verb.details then
    lines[#lines + 1] = "\n" .. verb.details:gsub("%s+$", "")
  end
  return table.concat(lines, "\n")
end

return M
