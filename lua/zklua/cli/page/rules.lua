--- Which verbs a page may run: those that touch nodes and servers, and nothing of the machine that this runs on. So
--- whatever a page is made to ask for, no command runs, no Lua, no file is read or written, and nobody at the terminal
--- is asked. What writes also needs `zklua page --write`.
---
--- A verb that stands in neither list may not run; tests/cli/page/rules_spec.lua wants each in one of them.
local verbs = require "zklua.cli.shell.verb"

local M = {}

local function set_of(text)
  local set = {}
  for word in text:gmatch("%S+") do
    set[word] = true
  end
  return set
end

M.ALLOWED = set_of [[
  create delete deleteall ensure get getAllChildrenNumber getEphemerals ls set stat sync
  tree find grep du count cd pwd wait watch every cp mirror diff
  locks elections queues tasks members services
  history show at restore
  getAcl setAcl whoami listquota setquota delquota
  status top expire config version help complete
]]

-- Commands that are allowed only in the forms that read, and so neither wait nor run a program.
local READING_FORMS = { queue = "`queue failed`", once = "`once --status` and `once --list`" }
for name in pairs(READING_FORMS) do
  M.ALLOWED[name] = true
end

M.TERMINAL = set_of [[
  lock semaphore elect member register task
  dump load edit doctor preflight
  addauth addWatch removewatches reconfig
  connect close redo printwatches quit page
]]

-- What words behind a verb must not be, by what help calls them: a file, where an @ or a lonely - says so, or other
-- servers, of which `local:` would be one that we start.
local function is_any() return true end
local function is_input(word) return word == "-" or word:find("^@[^@]") or word == "@" end
local function is_elsewhere(word) return not word:find("^[/.]") end
local ELSEWHERE = { FILE = is_any, DIR = is_any, DATA = is_input, FROM = is_elsewhere, TO = is_elsewhere }

-- "-a --audit FILE" and "DATA?" as the field of `args` and what help calls its value.
local function names_of(one)
  local shown = one[1]:match("(%u+)[?+*]?$")
  return (one[1]:match("%-%-([%w-]+)") or shown or ""):lower():gsub("-", "_"), shown
end

-- The first word that names something beside the nodes of the page's servers, or nil.
local function outside(verb, args, own)
  for _, list in ipairs({ verb.arguments or {}, verb.options or {} }) do
    for _, one in ipairs(list) do
      local name, shown = names_of(one)
      local given = args[name]
      for _, word in ipairs(type(given) == "table" and given or { given }) do
        if shown == "SERVERS" and word ~= own or ELSEWHERE[shown] and ELSEWHERE[shown](word) then
          return word
        end
      end
    end
  end
end

--- Groups of verbs, as `help` lists them and Tab completes them, with those alone that a page runs.
---@param groups table[]  as zklua.cli.verbs has them
function M.groups(groups)
  local found = {}
  for _, group in ipairs(groups) do
    local names = {}
    for _, name in ipairs(group.names) do
      names[#names + 1] = M.ALLOWED[name] and name or nil
    end
    found[#found + 1] = names[1] and { title = group.title, names = names } or nil
  end
  return found
end

--- Why a page may not run this, and a code, or nil; as `refuse` of a shell.
---@param page zklua.Page
---@param own table<string, any>  verbs from rc.lua, which are Lua
---@return fun(name: string, verb: table, args: table): string|nil, string|nil
function M.new(page, own)
  return function(name, verb, args)
    if own[name] then
      return ("%s is defined in rc.lua, and the web UI does not run Lua; run it in a terminal"):format(name), "USAGE"
    elseif READING_FORMS[name] and (args.command or verbs.writes(verb, args)) then
      return ("the web UI runs only %s; run other forms of %s in a terminal"):format(READING_FORMS[name], name), "USAGE"
    elseif name == "addauth" then
      return "addauth is not available in the web UI; restart `zklua page` with --auth @FILE", "USAGE"
    elseif not M.ALLOWED[name] or args.command then
      return ("%s is not available in the web UI, which accesses only its own servers and their nodes; run it in a "
        .. "terminal"):format(name), "USAGE"
    elseif not page.write and verbs.writes(verb, args) then
      return ("%s writes, but the web UI is read-only; restart it with `zklua page --write`"):format(name), "READONLY"
    elseif page.production and args.yes then
      return ("%s: omit --yes; on a production server, the web UI asks for its name"):format(name), "USAGE"
    end
    local word = outside(verb, args, page.servers)
    if word then
      return ("%s: %q is a file or another server, which the web UI cannot access; run the command in a "
        .. "terminal%s"):format(name, word,
        word:find("^@") and ", or write @@ for data that starts with @" or ""), "USAGE"
    end
  end
end

return M
