--- The releases whose programs and stored data must keep working. Add each new release at the end, and give it a
--- spec file beside this one.

---@class tests.Release
---@field version string
---@field commit string
---@field api string|nil  the value of ZKLUA_API that its programs need
---@field commands_api string|nil  the value that some of its command lines need, although its programs do not
---@field specs string[]  its own spec files that run its scripts
---@field api_specs string[]|nil  those that run a second time, with its version in ZKLUA_API
---@field docs_spec string|nil  its spec file that runs its documented examples; default: tests/docs_spec.lua
---@field pages string[]|nil  its pages whose shell examples are run; not those with `sh clone`, which rebuild
---@field recipes string[]  entries of stored.lua that it can write
---@field commands string|nil  the page that lists its commands, such as `dump` and `help`, if it has any
---@field c_example string|nil  a program on libzklua that takes SECONDS HOST PORT
---@field ensemble_files boolean|nil  its members store the identity of their ensemble and its member list
---@field auth_record boolean|nil  its server writes and enforces zklua.auth
---@field owners_record boolean|nil  its `local:` server records the sessions' owners in zklua.lock
---@field cache_file boolean|nil  its nginx library writes a cache file
---@field kept_instances boolean|nil  that file also has the instances that `keep_last` keeps
---@field pending_file boolean|nil  its `watch --output` records in a file that the command has yet to succeed

local RECIPES_0_1 = { "nodes", "lock", "election", "queue", "barrier", "member" }
local RECIPES_0_3 = { "queue_order", "rwlock", "semaphore", "multilock", "gate", "countdown", "counter", "ids", "group",
  "discovery", "settings", "share", "tasks", "once", "journal", "partition", (table.unpack or unpack)(RECIPES_0_1) }
local RECIPES_0_6 = { "queue_ids", "queue_retries", "queue_tickets", "once_settings", "once_forced", "semaphore_sizes",
  (table.unpack or unpack)(RECIPES_0_3) }

---@type tests.Release[]
return {
  {
    version = "0.1", commit = "735c41e2", api = "0.1",
    specs = { "tests/scripts" },
    recipes = RECIPES_0_1,
  },
  {
    version = "0.3", commit = "e195223c", commands = "docs/verbs.md", c_example = "scripts/c/lock.c",
    commands_api = "0.3",
    -- Release 0.4 has its other scripts, with reworded output.
    specs = { "tests/scripts/scripts_spec.lua", "tests/scripts/nginx_spec.lua" },
    pages = { "how-to/console", "how-to/cron", "how-to/from-zkcli", "how-to/undelete", "zh/patterns" },
    recipes = RECIPES_0_3,
  },
  {
    version = "0.4", commit = "abc57fac", commands = "docs/reference/commands.md", c_example = "scripts/c/lock.c",
    commands_api = "0.4", ensemble_files = true,
    api_specs = { "tests/scripts/sharing_spec.lua", "tests/scripts/tasks_spec.lua", "tests/scripts/locks_spec.lua" },
    specs = { "tests/scripts/scripts_spec.lua", "tests/scripts/sharing_spec.lua", "tests/scripts/search_spec.lua",
      "tests/scripts/tasks_spec.lua", "tests/scripts/nginx_spec.lua", "tests/scripts/locks_spec.lua",
      "tests/scripts/watching_spec.lua", "tests/scripts/apisix_spec.lua", "tests/scripts/textbook_spec.lua" },
    pages = { "developing/cron-jobs", "developing/openresty", "developing/write-your-own-recipe",
      "getting-started/console", "getting-started/from-zkcli", "operating/acls", "operating/authentication",
      "operating/dump-and-load", "operating/ensemble", "operating/monitoring", "operating/point-in-time-restore",
      "operating/server", "operating/tls", "operating/troubleshooting", "operating/web-ui", "reference/api-0.1",
      "reference/http-api", "zh/patterns" },
    recipes = RECIPES_0_3,
  },
  {
    version = "0.5", commit = "c3812273", commands = "docs/reference/commands.md", c_example = "scripts/c/lock.c",
    ensemble_files = true, auth_record = true, cache_file = true, docs_spec = "tests/docs/docs_spec.lua",
    api_specs = { "tests/scripts/nginx_upstream_spec.lua", "tests/scripts/watching_spec.lua" },
    -- Only the scripts and pages that use what 0.5 added; release 0.4 has the others.
    specs = { "tests/scripts/apisix_spec.lua", "tests/scripts/gateway_spec.lua",
      "tests/scripts/nginx_upstream_spec.lua" },
    pages = { "developing/cron-jobs", "developing/openresty", "developing/register-backends", "reference/api-0.3" },
    recipes = RECIPES_0_3,
  },
  {
    version = "0.6", commit = "1e31f9c8", commands = "docs/reference/commands.md", c_example = "scripts/c/lock.c",
    ensemble_files = true, auth_record = true, cache_file = true, docs_spec = "tests/docs/docs_spec.lua",
    kept_instances = true, pending_file = true, commands_api = "0.6",
    -- Only the scripts and pages that use what 0.6 added.
    specs = { "tests/scripts/apisix_spec.lua", "tests/scripts/rolling_restart_spec.lua",
      "tests/docs/step_down_spec.lua", "tests/docs/worker_unit_spec.lua" },
    pages = { "developing/cron-jobs", "developing/leader-election", "developing/queues",
      "developing/shared-configuration", "reference/api-0.4" },
    recipes = RECIPES_0_6,
  },
  {
    version = "0.7", commit = "93756a99", commands = "docs/reference/commands.md", c_example = "scripts/c/lock.c",
    ensemble_files = true, auth_record = true, docs_spec = "tests/docs/docs_spec.lua",
    -- Only the scripts, pages and records that use what 0.7 added; release 0.6 writes the other formats.
    specs = { "tests/scripts/textbook_spec.lua", "tests/docs/stages_spec.lua" },
    pages = { "developing/write-your-own-recipe", "reference/api-0.5" },
    recipes = { "barrier_parties", "once_starts" },
  },
  {
    version = "1.0", commit = "5d0fcf08", commands = "docs/reference/commands.md", c_example = "scripts/c/lock.c",
    ensemble_files = true, auth_record = true, docs_spec = "tests/docs/docs_spec.lua",
    -- Only the pages that use what 1.0 added. It has no new script or stored record.
    specs = {},
    pages = { "developing/queues", "reference/api-0.6" },
    recipes = { "nodes" },
  },
  {
    version = "1.1", commit = "f3f89b09", commands = "docs/reference/commands.md", c_example = "scripts/c/lock.c",
    ensemble_files = true, auth_record = true, owners_record = true, docs_spec = "tests/docs/docs_spec.lua",
    -- Only the scripts and pages that use what 1.1 added. Its recipes have no new stored record.
    specs = { "tests/scripts/queue_forward_spec.lua" },
    pages = { "developing/queues" },
    recipes = { "nodes" },
  },
  {
    version = "1.2", commit = "4a656ae8", commands = "docs/reference/commands.md", c_example = "scripts/c/lock.c",
    ensemble_files = true, auth_record = true, owners_record = true, docs_spec = "tests/docs/docs_spec.lua",
    specs = {},
    pages = { "operating/acls" },
    recipes = { "nodes" },
  },
}
