--- The commands of Apache's zkCli 3.9 with the options and arguments that it accepts. Under the program name zkCli.sh
--- a command that zkCli accepts changes the same nodes, except that a version after the arguments is honoured.
--- With an option or an alias that only zklua has, zklua reads the words, but zkCli's rules for paths still apply.
local old_forms = require "zklua.cli.shell.old_forms"
local paths = require "zklua.base.path"
local shell_word = require "zklua.cli.display.shell_word"
local syntax = require "zklua.cli.shell.zkcli_syntax"
local verbs = require "zklua.cli.shell.verb"

local unpack = require("zklua.base.compat").unpack

local M = {}

-- `options` lists NAME=FIELD, with :KIND where the option takes a value. `arguments` lists fields, with ? where the
-- argument is optional. Surplus arguments are ignored with a warning, unless `surplus` says otherwise.
local COMMANDS = {
  addauth = { arguments = "scheme id?" },
  addWatch = { options = "m=mode:text", arguments = "path", surplus = "reject" },
  close = { unparsed = true },
  config = { options = "c=connect w=watch s=stat" },
  connect = { arguments = "servers?", unparsed = true },
  create = { options = "s=sequential e=ephemeral c=container t=ttl:long", arguments = "path data? acl?" },
  delete = { options = "v=version:version", arguments = "path", surplus = "version" },
  deleteall = { options = "b=batch:int", arguments = "path" },
  delquota = { options = "n=nodes b=bytes N=hard_nodes B=hard_bytes", arguments = "path", one_option = true },
  get = { options = "s=stat w=watch b=base64 x=hex", arguments = "path", surplus = "watch" },
  getAcl = { options = "s=stat", arguments = "path" },
  getAllChildrenNumber = { arguments = "path" },
  getEphemerals = { arguments = "path?" },
  listquota = { arguments = "path" },
  ls = { options = "s=stat w=watch R=recursive", arguments = "path", surplus = "watch" },
  printwatches = { arguments = "switch?", unparsed = true },
  quit = { unparsed = true },
  reconfig = { options = "s=stat v=version:text file=file:text members=members:text add=add:text remove=remove:text" },
  redo = { arguments = "number", unparsed = true },
  removewatches = { options = "c=children d=data p=persistent r=recursive a=any l=local", arguments = "path" },
  set = { options = "s=stat v=version:version b=base64", arguments = "path data", surplus = "version" },
  setAcl = { options = "s=stat v=version:version R=recursive", arguments = "path acl" },
  setquota = { options = "n=nodes:int b=bytes:long N=hard_nodes:int B=hard_bytes:long", arguments = "path",
    one_option = true },
  stat = { options = "w=watch", arguments = "path", surplus = "watch" },
  sync = { arguments = "path" },
  version = { surplus = "reject" },
  whoami = { unparsed = true },
}

local WITHOUT_SESSION = { close = true, connect = true, printwatches = true, quit = true, redo = true }
local INTEGER = "^[+-]?%d+$"
local BITS = { version = 31, int = 31, long = 63 }

--- Returns whether zkCli has a command of this name, other than `history`, which zklua extends.
---@param name string
---@return boolean
function M.has(name)
  return COMMANDS[name] ~= nil
end

local function options_of(command)
  local known, shown = {}, {}
  for name, field, kind in (command.options or ""):gmatch("(%a+)=([%w_]+):?(%a*)") do
    known[name] = { field = field, value = kind ~= "" and kind or nil }
    shown[#shown + 1] = (" [-%s%s]"):format(name, kind ~= "" and " " .. field or "")
  end
  return known, table.concat(shown) .. (" " .. (command.arguments or "")):gsub("(%a+)%?", "[%1]"):gsub(" $", "")
end

-- Stores the options in `args`. Returns an error message, and true if zkCli exits on that error.
local function store_options(args, given, known)
  for name, value in pairs(given) do
    local bits = BITS[known[name].value]
    local number = bits and value:find(INTEGER) and tonumber(value)
    if bits and not (number and number >= -2 ^ bits and number < 2 ^ bits) then
      return ("-%s argument must be %s value"):format(name, bits == 63 and "a long" or "an int"),
        known[name].value == "version"
    end
    args[known[name].field] = number or value
  end
end

-- Returns the entries of an ACL. Like zkCli, it reports and skips malformed entries and unknown permissions.
local function acl_of(sh, text)
  local list = {}
  for entry in text:gmatch("[^,]+") do
    local scheme, id, letters = entry:match("^([^:]*):(.*):([^:]*)$")
    if scheme then
      for letter in letters:gmatch("[^cdrwa]") do
        sh:note("Unknown perm type: " .. letter)
      end
      list[#list + 1] = { scheme = scheme, id = id, perms = (letters:gsub("[^cdrwa]", "")) }
    else
      sh:note(entry .. " does not have the form scheme:id:perm")
    end
  end
  return list
end

local function path_problem(path, is_sequential)
  local problem = paths.problem(path, is_sequential)
  if not problem then
    return nil
  elseif path == "" then
    return "Path length must be > 0"
  elseif not path:find("^/") then
    return "Path must start with / character"
  elseif path:find("/$") and not is_sequential then
    return "Path must not end with / character"
  end
  return ("Invalid path string %q: it %s"):format(path, problem)
end

-- Returns an error message for the first path in `args` that zkCli would not accept.
local function paths_problem(sh, name, args)
  for _, path in ipairs(type(args.path) == "table" and args.path or { args.path }) do
    local problem = path_problem(path, args.sequential)
    if problem then
      return problem
    elseif name == "deleteall" and path == "/" and not select(2, sh:endpoints()) then
      return "Failed to delete some node(s) in the subtree! / contains /zookeeper, so nothing was deleted"
    end
  end
end

-- Checks and converts the values in `args`. Returns an error message, and true if zkCli exits on that error.
local function finish(sh, name, args)
  local problem = paths_problem(sh, name, args)
  if name == "set" and args.base64 then
    local digits, padding = args.data:match("^([%w+/]*)(=*)$")
    local missing = digits and -#digits % 4
    if not digits or missing == 3 or #padding ~= 0 and #padding ~= missing then
      return "the data is not valid base64", true
    end
    args.data = digits .. ("="):rep(missing)
  end
  if problem then
    return problem, name == "addWatch"
  elseif name == "redo" and not args.number:find(INTEGER) then
    return "redo needs the number of a line", true
  end
  args.acl = args.acl and acl_of(sh, args.acl)
  if args.acl and not args.acl[1] then
    return "Acl is not valid : " .. args.path
  end
  args.batch = args.batch and math.max(args.batch, 1)
  args.switch = args.switch and (args.switch == "on" and "on" or "off")
end

local function warn_of_surplus(sh, name, words, advice)
  for i, word in ipairs(words) do
    words[i] = shell_word(name == "addauth" and "..." or word):gsub("%c", function(control)
      return ("\\x%02x"):format(control:byte())
    end)
  end
  sh:note(("%s: ignored extra arguments, as Apache's zkCli does: %s; %s"):format(name,
    table.concat(words, " "), advice))
end

-- Returns `args` by zklua's rules, or nil and an error message: `rejection` if zklua does not understand the words.
local function read_own(sh, name, verb, rest, rejection)
  local args, problem = verbs.read(name, verb, rest)
  problem = not args and (rejection or problem) or paths_problem(sh, name, args)
  return not problem and args or nil, problem
end

-- Returns `args`; or nil, an error message, and true if zkCli exits on that error.
local function read(sh, name, verb, rest)
  local words, command = { name, unpack(rest) }, COMMANDS[name]
  local known, usage = options_of(command)
  ---@type table<string, string|true>|nil, string[]|string
  local given, arguments = {}, { unpack(rest) }
  local replaced
  if not command.unparsed then
    given, arguments = syntax.options(words, known)
  end
  if given and command.surplus == "watch" and arguments[2] then
    -- For the old form `get PATH watch`, zkCli overwrites the third word, whatever it is.
    replaced = not old_forms.WATCH[words[3]] and words[3] or nil
    given, arguments = syntax.options({ name, words[2], "-w", unpack(words, 4) }, known)
  end
  if not given then
    return read_own(sh, name, verb, rest, ("%s\nusage: %s%s"):format(arguments, name, usage))
  end
  ---@cast arguments string[]
  ---@type table<string, any>
  local args = { is_zkcli_syntax = true } -- zkCli accepts these options even where they have no effect
  local count, is_complete = 0, true
  for field, optional in (command.arguments or ""):gmatch("(%a+)(%??)") do
    count = count + 1
    args[field], is_complete = arguments[count], is_complete and (arguments[count] ~= nil or optional == "?")
  end
  local surplus = arguments[count + 1] ---@type string|nil
  if not is_complete or surplus and command.surplus == "reject"
    or command.one_option and next(given, (next(given))) then
    return nil, name .. usage
  end
  ---@type string|nil, boolean|nil
  local problem, is_fatal = store_options(args, given, known)
  if surplus and command.surplus == "version" and not given.v and not arguments[count + 2]
    and surplus:find(INTEGER) then
    args.version, problem = verbs.version((surplus:gsub("^%+", "")))
    problem, surplus = problem and name .. ": " .. problem, nil
  end
  if not problem then
    problem, is_fatal = finish(sh, name, args)
  end
  if problem then
    return nil, problem, is_fatal
  elseif surplus or replaced then
    local extra = { unpack(arguments, count + 1) }
    if replaced then
      table.insert(extra, 1, replaced)
    end
    warn_of_surplus(sh, name, extra,
      known.v and "to require a version, use -v VERSION" or "usage: " .. name .. usage)
  end
  if args.path and verb.arguments[1][1]:find("[+*]$") then
    args.path = { args.path }
  end
  return args
end

--- Returns the `args` for `verb.run`, or nil and an error message. After an error on which zkCli exits, the rest of a
--- script is not run; after `close`, nothing is run until `connect`.
---@param sh zklua.Shell
---@param name string  a command that M.has
---@param verb table  zklua's command of that name
---@param rest string[]  the words after the name
---@param is_alias boolean  the command was typed by another name, such as `rmr`
---@return table|nil, string|nil
function M.read(sh, name, verb, rest, is_alias)
  local root = sh.root
  if root.is_closed and not WITHOUT_SESSION[name] then
    return nil, "Not connected"
  end
  local args, problem, is_fatal = (is_alias and read_own or read)(sh, name, verb, rest)
  if is_fatal and sh.console and not sh.interactive then
    sh.console.over = true
    problem = problem .. "; the remaining lines are not run, as in Apache's zkCli"
  elseif name == "close" or name == "connect" then
    root.is_closed = name == "close"
  end
  return args, problem
end

return M
