--- A verb's output on a terminal, held back for a moment: what comes at once and is longer than the
--- screen goes to a pager. What comes slowly, or goes on, is shown as it comes, so that no live view
--- ever ends up in one.
local visible = require "zklua.cli.display.visible"

--- Seconds after the first line; less than what a person takes for slow.
local PATIENCE = 0.2
--- Nobody reads more than that in a pager, and it would be held twice.
local HELD_MAX = 8 * 1024 * 1024

local Pager = {}
Pager.__index = Pager

local M = {}

---@param runtime table
---@param screen zklua.display.Screen
---@param write fun(text: string)   to the terminal
---@param page fun(text: string): any  shows it in a pager; nil or false when there is none
function M.new(runtime, screen, write, page)
  return setmetatable({
    _runtime = runtime, _screen = screen, _through = write, _page = page, _parts = {}, _size = 0,
  }, Pager)
end

function Pager:write(text)
  if not self._parts then
    return self._through(text)
  end
  self._parts[#self._parts + 1] = text
  self._size = self._size + #text
  if self._size > HELD_MAX then
    self:release()
  elseif #self._parts == 1 then
    self._runtime:daemon(function()
      self._runtime:sleep(PATIENCE)
      self:release()
    end)
  end
end

--- Shows what is held, and from now on all at once: something else is about to use the terminal.
function Pager:release()
  local parts = self._parts
  self._parts = nil
  if parts and parts[1] then
    self._through(table.concat(parts))
  end
end

-- Whether it takes more than the screen has, with a line left for the prompt.
local function is_long(text, screen)
  local columns, rows = screen:size()
  if #text > 4 * columns * rows then -- bytes of a character
    return true
  end
  local left = rows - 1
  for line in text:gmatch("[^\n]*\n?") do
    left = left - math.max(1, math.ceil(visible.width(line:gsub("\n", "")) / columns))
    if left < 0 and line ~= "" then
      return true
    end
  end
  return false
end

--- The verb has ended.
function Pager:finish()
  local text = self._parts and table.concat(self._parts)
  if text and is_long(text, self._screen) then
    self._parts = nil
    if self._page(text) then
      return
    end
    return self._through(text)
  end
  self:release()
end

local LESS = "command -v less >/dev/null || exit 127; exec less"

--- What pages by $PAGER, or by less, while sessions live on; nil where that is switched off.
---@param zk table  the library
---@param getenv (fun(name: string): string|nil)|nil  default: os.getenv
---@return (fun(text: string): boolean)|nil
function M.command(zk, getenv)
  getenv = getenv or os.getenv
  local command = getenv("PAGER") or LESS
  if command == "" or command == "cat" or (getenv("TERM") or "dumb") == "dumb" then
    return nil
  end
  return function(text)
    local result, _, code = zk.run({ "/bin/sh", "-c", command }, {
      stdin = text, stdout = "inherit", check = false, env = { LESS = getenv("LESS") or "FRX" },
    })
    if not result then
      return code == "CANCELLED" -- by Ctrl-C: whoever leafed through it has seen enough
    end
    return result.code ~= 126 and result.code ~= 127
  end
end

return M
