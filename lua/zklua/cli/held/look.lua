local everybody = require "zklua.cli.held.everybody"
local utf8 = require "zklua.base.utf8"
local visible = require "zklua.cli.display.visible"

local ID_MAX = 300 -- bytes: data of others can have a megabyte

-- Data are what somebody calls himself, and need be no text.
local function readable(text)
  if text and #text > ID_MAX then
    text = utf8.first(text, ID_MAX) .. "…"
  end
  return text and not utf8.is_valid(text) and visible.line(text) or text
end

--- What is at a path, as `c:inspect` tells it, with ids that can be shown.
---@param client zklua.Client
---@param path string
---@param ephemerals table<string, string>|nil  known ephemeral nodes, which are read first among many children
---@return zklua.Finding[]|nil, string|nil, string|nil
return function(client, path, ephemerals)
  local things, message, code = client:inspect(path, nil, ephemerals)
  for _, one in ipairs(everybody(things or {})) do
    one.id, one.host = readable(one.id), readable(one.host)
  end
  return things, message, code
end
