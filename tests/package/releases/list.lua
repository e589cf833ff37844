--- The releases whose programs and stored data must keep working. Add each new release at the end, and give it a
--- spec file beside this one.

---@class tests.Release
---@field version string
---@field commit string
---@field api string|nil  the value of ZKLUA_API that its programs need
---@field specs string[]  its own spec files that run its scripts
---@field pages string[]|nil  its pages whose shell examples are run; not those with `sh clone`, which rebuild
---@field recipes string[]  entries of stored.lua that it can write
---@field commands boolean|nil  it has commands such as `dump` and `help`
---@field c_example string|nil  a program on libzklua that takes SECONDS HOST PORT

local RECIPES_0_1 = { "nodes", "lock", "election", "queue", "barrier", "member" }

---@type tests.Release[]
return {
  {
    version = "0.1", commit = "735c41e2", api = "0.1",
    specs = { "tests/scripts" },
    recipes = RECIPES_0_1,
  },
  {
    version = "0.3", commit = "e195223c", commands = true, c_example = "scripts/c/lock.c",
    specs = { "tests/scripts/scripts_spec.lua", "tests/scripts/sharing_spec.lua", "tests/scripts/search_spec.lua",
      "tests/scripts/tasks_spec.lua", "tests/scripts/nginx_spec.lua", "tests/scripts/locks_spec.lua",
      "tests/scripts/watching_spec.lua" },
    pages = { "how-to/console", "how-to/cron", "how-to/from-zkcli", "how-to/undelete", "zh/patterns" },
    recipes = { "queue_order", "rwlock", "semaphore", "multilock", "gate", "countdown", "counter", "ids", "group",
      "discovery", "settings", "share", "tasks", "once", "journal", "partition",
      (table.unpack or unpack)(RECIPES_0_1) },
  },
}
