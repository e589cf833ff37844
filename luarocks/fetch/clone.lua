--- The LuaRocks fetch back-end for the rockspec's `clone://zklua`: copies what the rock needs from this source tree.
---
--- A source URL cannot be relative to the rockspec. LuaRocks requires `luarocks.fetch.PROTOCOL` for a protocol that it
--- does not know, and finds this file through `./?.lua` when it runs at the root of a clone.
local fs = require "luarocks.fs"
local util = require "luarocks.util"

local NEEDED = { "LICENSE", "README.md", "lua", "luarocks", "scripts/nginx/apisix", "src" }

local M = {}

---@param rockspec table
---@param _ boolean  whether to extract an archive; there is none
---@param destination string|nil  default: a temporary directory
---@return string|nil name  the name of the copy
---@return string directory  the directory that contains the copy, or an error message
function M.get_sources(rockspec, _, destination)
  local root = fs.absolute_name(debug.getinfo(1, "S").source:match("^@(.*)luarocks/fetch/clone%.lua$") .. ".")
  local directory, problem = destination, nil
  if not directory then
    directory, problem = fs.make_temp_dir("zklua-source")
    if not directory then
      return nil, "cannot create a temporary directory: " .. tostring(problem)
    end
    util.schedule_function(fs.delete, directory)
  end
  local copy = directory .. "/" .. rockspec.source.dir
  for _, name in ipairs(NEEDED) do
    local parent = (copy .. "/" .. name):match("^(.*)/")
    fs.make_dir(parent)
    if not fs.execute("cp -R", root .. "/" .. name, parent) then
      return nil, ("cannot copy %s/%s to %s"):format(root, name, copy)
    end
  end
  return rockspec.source.dir, directory
end

return M
