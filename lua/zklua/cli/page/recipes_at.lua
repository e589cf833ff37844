--- The recipes at a path, as the web UI shows them: the result of look_closer.lua, with dead-letter queues marked.
local look_closer = require "zklua.cli.held.look_closer"

--- A dead-letter queue gets `dead_letters_of`, the path of its queue. The name PATH-failed does not identify one,
--- because any queue may have that name; only a dead letter has a child `reason`.
---@param client zklua.Client
---@param path string
---@param ephemerals table<string, string>|nil
---@return zklua.Finding[]|nil, string|nil, string|nil
return function(client, path, ephemerals)
  local things, message, code = look_closer(client, path, ephemerals)
  for _, thing in ipairs(things or {} --[[@as table[] ]]) do
    local queue, first = thing.kind == "queue" and thing.path:match("^(.*[^/])%-failed$"), thing.waiting[1]
    if queue and first then
      local reason, why, problem = client:exists(first.path .. "/reason")
      if reason == nil and problem ~= "NOAUTH" then
        return nil, why, problem
      end
      rawset(thing, "dead_letters_of", reason and queue or nil)
    end
  end
  return things, message, code
end
