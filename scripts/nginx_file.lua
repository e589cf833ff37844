-- Validates and installs one file that nginx includes in http {}. nginx_upstream.lua uses it.
--
-- It works in the hidden directory .FILE.tmp beside the file, so that a rename is atomic.
local uv, zk = require "luv", require "zklua"

local CHECK = [[pid pid; error_log stderr; events {} http { access_log off; include new; scgi_temp_path t;
client_body_temp_path t; proxy_temp_path t; fastcgi_temp_path t; uwsgi_temp_path t; }]]

local function write(name, text)
  local output = assert(io.open(name, "wb"))
  assert(output:write(text))
  assert(output:close())
end

---@param file string
---@param command string[]  nginx and its options
---@return { validate: (fun(text: string): boolean), install: (fun(text: string): string) }
return function(file, command)
  local M, folder = {}, file:gsub("[^/]*$", ".%0.tmp", 1)

  local function nginx(...)
    local argv = { table.unpack(command) }
    for _, word in ipairs({ ... }) do argv[#argv + 1] = word end
    return assert(zk.run(argv, { check = false })).code == 0
  end

  --- Whether nginx accepts the text on its own. This resolves its host names too.
  function M.validate(text)
    uv.fs_mkdir(folder, tonumber("700", 8))
    write(folder .. "/check", CHECK)
    write(folder .. "/new", text)
    return nginx("-tq", "-p", folder, "-c", "check")
  end

  --- Replaces the file and reloads nginx. Returns "updated", "cannot reload" or "did not update".
  function M.install(text)
    if not M.validate(text) then
      return "did not update"
    end
    local was_valid = nginx("-tq") -- not while another upstream's file is still missing, for example
    local has_old, problem, code = uv.fs_copyfile(file, folder .. "/old")
    assert(has_old or code == "ENOENT", problem)
    local old = uv.fs_stat(file) -- it keeps its mode and, if permitted, its owner
    for _, f in ipairs(old and { "/old", "/new" } or {}) do uv.fs_chown(folder .. f, old.uid, old.gid) end
    assert(uv.fs_chmod(folder .. "/new", old and old.mode or tonumber("600", 8)))
    assert(os.rename(folder .. "/new", file))
    if not was_valid or nginx("-tq") then
      return nginx("-s", "reload") and "updated" or "cannot reload"
    elseif has_old then
      assert(os.rename(folder .. "/old", file))
    else
      assert(os.remove(file))
    end
    return "did not update"
  end

  return M
end
