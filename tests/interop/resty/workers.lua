--- A real nginx whose workers use resty.zklua, for specs.
local nginx = require("support.nginx")

--- The beginning of every location.
local HEAD = [[ local zk = require "resty.zklua" ]]

--- Starts one. `start` is what stands in `start{ }`, `locations` the Lua code of each by name.
---@param options { start: string, locations: table<string, string>, http: string|nil, server: string|nil,
---  dictionary: string|false|nil, workers: integer|nil, main: string|nil }
---@return tests.Nginx
return function(options)
  local server = { options.server or "" }
  for name, code in pairs(options.locations or {}) do
    server[#server + 1] = ("location /%s { content_by_lua_block { %s %s } }"):format(name, HEAD, code)
  end
  local dictionary = options.dictionary == nil and "lua_shared_dict zklua 1m;" or options.dictionary or ""
  return nginx.start({
    workers = options.workers or 3, main = options.main, level = "info",
    http = ("%s\n%s\ninit_worker_by_lua_block { %s zk.start{ %s } }"):format(dictionary, options.http or "", HEAD,
      options.start),
    server = table.concat(server, "\n"),
  })
end
