--- Checks that nginx keeps its cache through reloads that change the library, and that each goes on updating it.
local assert = require("luassert")
local apache = require("support.apache")
local nginx = require("support.nginx")
local program = require("support.program")

local HTTP = [[
  lua_shared_dict zklua 1m;
  init_worker_by_lua_block { require("resty.zklua").start{ servers = %q, cache = { "/flags" } } }]]

local SERVER = [[
  location / { content_by_lua_block {
    ngx.print(require("zklua.core")._VERSION, ":")
    for _, node in ipairs(require("resty.zklua").cache("/flags"):list() or {}) do
      ngx.print(" ", node.path, "=", node.data)
    end
  } }]]

---@param servers string
---@param libraries { path: string|false, cpath: string|false, version: string }[]  in the order of the reloads
return function(servers, libraries)
  local first, flags = libraries[1], ""
  nginx.with({ http = HTTP:format(servers), server = SERVER, path = first.path, cpath = first.cpath }, function(server)
    for i, library in ipairs(libraries) do
      if i > 1 then
        server:reload({ path = library.path, cpath = library.cpath })
        assert(apache.wait_for(60, function()
          local version, listed = assert(server:get("/")):match("^(.-):(.*)$")
          assert.equal(flags, listed)
          return version == library.version
        end))
      end
      assert.equal(0, program.run({ program.zklua(), "-s", servers, "create", "-p", "/flags/" .. i, "on" }).code)
      flags = (i == 1 and " /=" or flags) .. (" /%d=on"):format(i)
      local text
      assert(apache.wait_for(60, function()
        text = server:get("/")
        return text == library.version .. ":" .. flags
      end), text)
    end
  end)
end
