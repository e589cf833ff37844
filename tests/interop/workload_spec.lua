--- workload.lua is complete. The specs that run it need Apache ZooKeeper; these cases need no server.
local uv = require("luv")
local verbs = require("zklua.cli.verbs")
local workload = require("interop.workload")
local zk = require("zklua")

describe("the workload", function()
  it("has every recipe", function()
    local c, count = zk.server():client(), 0
    for file in uv.fs_scandir_next, assert(uv.fs_scandir("lua/zklua/recipes")) do
      local name = file:match("^(.+)%.lua$")
      if name and c[name] then
        assert.is_function(workload.RECIPES[name], "add the recipe " .. name .. " to workload.lua")
        count = count + 1
      end
    end
    assert.is_true(count > 20)
    c:close()
  end)

  it("has every command that writes", function()
    for _, group in ipairs(verbs.groups()) do
      for _, name in ipairs(group.names) do
        if verbs.find(name).writes and name ~= "reconfig" then -- which changes the ensemble, and runs last
          assert.is_function(workload.COMMANDS[name], "add the command " .. name .. " to workload.lua")
        end
      end
    end
  end)
end)
