--- Guards the commands that delete or overwrite against an empty variable in a path: "/tenants/$name" must not mean
--- /tenants. Completion also adds a slash, so a person is asked. See `destroys` and `confirms` in verb.lua.
local connect_string = require "zklua.session.connect_string"
local servers = require "zklua.session.servers"
local verbs = require "zklua.cli.shell.verb"

local M = {}

-- Every command loads this file, and only those that copy need the large modules for trees.
---@param word string
---@return string|nil servers, string|nil path
local function servers_of(word)
  return require("zklua.cli.trees.tree").servers_of(word)
end

---@param field boolean|function|nil  of a command's definition
---@param args table
---@return any
local function value_of(field, args)
  if type(field) == "function" then
    return field(args)
  end
  return field
end

---@param path string
---@return string|nil
local function fault_of(path)
  return path:find("./$") and "ends in a slash" or path:find("//") and "has a doubled slash" or nil
end

--- Remembers a script's `cd` that may have had an empty variable, because relative paths start there.
---@param sh table
---@param word string|nil  the argument of `cd`
function M.after_cd(sh, word)
  local root = sh.root
  local fault = not word and "has no path" or fault_of(word --[[@as string]])
  local earlier = word and not word:find("^/") and root[word == "-" and "cd_fault_before" or "cd_fault"]
  root.cd_fault, root.cd_fault_before = not root.interactive and (fault or earlier) or nil, root.cd_fault
end

-- Returns the path in a word of this argument, or nil. FROM and TO may start with servers, or name a file. FROM counts
-- because a wrong source replaces the destination's nodes.
---@param word string
---@param argument_name string
---@return string|nil
local function path_in(word, argument_name)
  if argument_name == "FROM" or argument_name == "TO" then
    return not word:find("^@") and (select(2, servers_of(word)) or word) or nil
  end
  return argument_name == "PATH" and word or nil
end

-- Checks the chroot of the servers that are written to, which is the start of every path: -s "zk1/tenants/$name".
---@param sh table
---@return string|nil
local function chroot_problem(sh)
  local runtime, to = sh.runtime --[[@as zklua.Runtime]], sh.args.to -- TO, or the servers of `restore PATH --to`
  local is_elsewhere = to and (sh.args.path or servers_of(to))
  local text = is_elsewhere and to or servers.find(sh.root._connect.servers or runtime.servers)
  local chroot = type(text) == "string" and connect_string.kind(text) ~= "local" and text:match("/.+/$")
  return chroot and ("the chroot %q ends in a slash"):format(chroot) or nil
end

-- Returns what is wrong with the first doubtful path, and the list of all paths.
---@param sh table
---@return string|nil, string[]
local function find(sh)
  local problem, all = nil, {}
  for _, argument in ipairs(sh.verb.arguments) do
    local field, _, shown = verbs.argument_of(argument)
    for _, word in ipairs(type(sh.args[field]) == "table" and sh.args[field] or { sh.args[field] }) do
      local path = path_in(word, shown)
      local fault = path and (fault_of(path)
        or not path:find("^/") and sh.cd_fault and "is relative to a `cd` that " .. sh.cd_fault)
      problem = problem or fault and ("the path %q %s"):format(word, fault)
      all[#all + 1] = path and sh:path(word)
    end
  end
  return problem or chroot_problem(sh), all
end

--- Returns true if the command of `sh` may run. --yes does not count, since a script can have a terminal too.
---@param sh table  the shell of this run, with its `verb`, `args` and `words`
---@param can_ask boolean
---@return true|nil, string|nil message, string|nil code
function M.check(sh, can_ask)
  if sh.verbatim or not value_of(sh.verb.destroys, sh.args) then -- zkCli's commands have their own rules
    return true
  end
  local problem, all = find(sh)
  if not problem then
    return true
  elseif not can_ask then
    return nil, problem .. ", perhaps from an empty variable, so nothing was changed; if you mean that node, write "
      .. "its full path without an extra slash", "USAGE"
  end
  sh:note(problem)
  sh.yes, sh.must_confirm = false, value_of(sh.verb.confirms, sh.args)
  if sh.dry_run or sh.must_confirm then
    return true
  elseif not sh.args.to then
    local client, message, code = sh:client() -- to know whether it is production
    if not client then
      return nil, message, code
    end
  end
  local command = sh.words[1] .. (sh.args.action and " " .. sh.args.action or "")
  return sh:confirm(("run `%s` on %s"):format(command, table.concat(all, ", ")))
end

return M
