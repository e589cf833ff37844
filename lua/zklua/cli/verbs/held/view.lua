--- `-w`: what a verb prints, drawn again and again in the same place.
local live = require "zklua.cli.shell.live"

local EVERY = 2 -- seconds

local M = {}

M.OPTION = { "-w --watch", "refresh continuously; press q to quit", overridden_by = { "--break" } }

--- Runs show(sh) again and again: what that emits and says is the picture.
---@param sh zklua.Shell
---@param show fun(sh: zklua.Shell): true|nil, string|nil, string|nil
---@return true|nil, string|nil message, string|nil code
function M.run(sh, show)
  local seen
  local function look()
    local now = { records = {}, texts = {} }
    local here = setmetatable({}, { __index = sh })
    function here:emit(record, text)
      text = text or self.verb.text(record, self.args, self)
      now.records[#now.records + 1] = { record, text }
      now.texts[#now.texts + 1] = text
    end
    function here:note(text)
      if text ~= "" then
        now.texts[#now.texts + 1] = self.screen:paint("quiet", text)
      end
    end
    local ok, message, code = show(here)
    seen = now
    return ok, message, code
  end
  return live.run(sh, {
    every = EVERY, first = 0, look = look,
    draw = function()
      return table.concat(seen.texts, "\n")
    end,
    print = function()
      for _, one in ipairs(seen.records) do
        sh:emit(one[1], one[2])
      end
    end,
  })
end

return M
