--- Finds the programs that tools/setup unpacks and does not install. It requires no module, because .busted loads it.
local unpacked = {}

local FOLDERS = { "/usr/local/src/zklua/", (os.getenv("HOME") or "") .. "/.local/src/zklua/" }

--- Returns the prefix of a program's paths, as in `unpacked.root("nginx") .. "/usr/sbin/nginx"`.
--- Without an unpacked copy the prefix is "", which selects the installed program.
---@param name string  the name of its directory in tools/setup
---@return string
function unpacked.root(name)
  for _, folder in ipairs(FOLDERS) do
    local control = io.open(folder .. name .. "/DEBIAN/control")
    if control then
      control:close()
      return folder .. name
    end
  end
  return ""
end

--- Returns the path of the LuaJIT interpreter: the unpacked copy, or else the first on PATH.
---@return string
function unpacked.luajit()
  local root = unpacked.root("luajit")
  if root == "" then
    for folder in (os.getenv("PATH") or ""):gmatch("[^:]+") do
      -- The scripts in tests/support only wrap an interpreter.
      local file = not folder:find("/tests/support/", 1, true) and io.open(folder .. "/luajit")
      if file then
        file:close()
        return folder .. "/luajit"
      end
    end
  end
  return root .. "/usr/bin/luajit"
end

--- Returns the path of Tarantool, which may not exist.
---@return string
function unpacked.tarantool()
  return unpacked.root("tarantool") .. "/usr/bin/tarantool"
end

return unpacked
