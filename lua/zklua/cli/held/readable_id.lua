--- Returns an id or a host name that can be shown. Both come from a node's data, which need not be text.
local utf8 = require "zklua.base.utf8"
local visible = require "zklua.cli.display.visible"

local ID_MAX = 300 -- bytes; a node's data can have a megabyte

---@param text string|nil
---@return string|nil
return function(text)
  if text and #text > ID_MAX then
    text = utf8.first(text, ID_MAX) .. "…"
  end
  return text and not utf8.is_valid(text) and visible.line(text) or text
end
