--- The releases, oldest first. The stored data of each must open whole. Only the last one's programs must keep working,
--- and only it runs beside the current version. Add a new release at the end, and give it a spec file beside this one.

---@class tests.Release
---@field version string
---@field commit string
---@field recipes string|nil  the entries of stored.lua that it was the first to write
---@field files string|nil  the formats of files that it was the first to write; stored_checks.lua has their tests

---@type tests.Release[]
return {
  { version = "0.1", commit = "735c41e2", recipes = "nodes lock election queue barrier member" },
  { version = "0.3", commit = "e195223c", files = "dump local", recipes = [[queue_order rwlock semaphore multilock gate
    countdown counter ids group discovery settings share tasks once journal partition]] },
  { version = "0.4", commit = "abc57fac", files = "ensemble" },
  { version = "0.5", commit = "c3812273", files = "auth nginx_cache" },
  { version = "0.6", commit = "1e31f9c8", files = "kept_instances pending",
    recipes = "queue_ids queue_retries queue_tickets once_settings once_forced semaphore_sizes" },
  { version = "0.7", commit = "93756a99", recipes = "barrier_parties once_starts" },
  { version = "1.0", commit = "5d0fcf08" },
  { version = "1.1", commit = "f3f89b09", files = "owners" },
  { version = "1.2", commit = "4a656ae8" },
}
