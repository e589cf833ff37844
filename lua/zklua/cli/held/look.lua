local everybody = require "zklua.cli.held.everybody"
local readable = require "zklua.cli.held.readable_id"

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
