--- The option --dialect of the commands that run a recipe: whose node layout the recipe uses.
local dialects = require "zklua.contender.dialect"
local reasons = require "zklua.base.reasons"

local M = {}

local PREFIX = "prefix=TEXT"

--- The values that each command accepts, the default first.
local CHOICES = {
  lock = { "curator", "kazoo", "apache", PREFIX },
  semaphore = { "curator", "kazoo" },
  elect = { "curator", "curator-latch", "kazoo", "apache", PREFIX },
  queue = { "apache", "curator", "kazoo", "kazoo-locking", PREFIX },
  register = { "curator", "spring", "dubbo" },
}

---@param command string
---@return string
local function choices_of(command)
  local list = CHOICES[command]
  return ("%s (default), %s"):format(list[1], table.concat(list, ", ", 2))
end

--- Returns the entry for a command's `options`.
---@param command "lock"|"semaphore"|"elect"|"queue"|"register"
---@return string[]
function M.option(command)
  local names = {}
  for _, choice in ipairs(CHOICES[command]) do
    names[#names + 1] = choice ~= PREFIX and choice or nil
  end
  return { "--dialect NAME", "the node layout, for sharing with other libraries: " .. choices_of(command),
    choices = names }
end

--- Returns the recipe's `dialect` option for the value of --dialect.
---@param command string
---@param text string
---@return string|{ prefix: string }|nil dialect, string|nil message, string|nil code
local function read(command, text)
  local prefix = text:match("^prefix=(.*)$")
  for _, choice in ipairs(CHOICES[command]) do
    if prefix and choice == PREFIX then
      if not dialects.is_own({ prefix = prefix }) then
        return nil, ("%s: invalid --dialect %q: the prefix must be the start of a node name, without \"/\"")
          :format(command, text), "USAGE"
      end
      return { prefix = prefix }
    elseif choice == text then
      return choice
    end
  end
  return nil, ("%s: invalid --dialect %q: use one of %s"):format(command, text, choices_of(command)), "USAGE"
end

-- Rewrites the library's advice, `dialect = "kazoo"`, as the option.
---@param message string
---@return string
local function as_option(message)
  return (message:gsub('dialect = { prefix = (".-") }', "--dialect prefix=%1")
    :gsub('dialect = "([%l-]+)"', "--dialect %1")
    :gsub("(" .. reasons.OTHER_DIALECT .. " (%l+), .*) " .. reasons.SAME_DIALECT, "%1 --dialect %2"))
end

--- Wraps a command's `run`: --dialect is validated first, and `args.dialect` becomes the recipe's option.
---@param command "lock"|"semaphore"|"elect"|"queue"|"register"
---@param run fun(sh: zklua.Shell, args: table): true|nil, string|nil, string|nil
---@return function
function M.checked(command, run)
  return function(sh, args)
    local ok, message, code
    local text = args.dialect
    if type(text) == "string" then
      args.dialect, message, code = read(command, text)
    end
    if not code then
      ok, message, code = run(sh, args)
    end
    return ok, code == "FOREIGN" and message and as_option(message) or message, code
  end
end

return M
