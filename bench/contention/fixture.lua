--- fixture.lua CONNECT_STRING BACKLOG prepare|read queue|counter zklua|kazoo|curator
---
--- Fills /queue or resets /counter before a round, or prints the queue's size or the counter's value after it. The
--- last argument selects the node layout.
local measure = dofile((arg[0]:gsub("[^/]*$", "../recipes/measure.lua"))) ---@type bench.Measure

---@type table<string, zklua.QueueDialect>
local DIALECTS = { zklua = "apache", kazoo = "kazoo-locking", curator = "curator" }

local client, action, recipe, library = measure.connect(), arg[3], arg[4], arg[5]
local queue = client:queue("/queue", { dialect = DIALECTS[library] })
local counter = client:counter("/counter", { encoding = library == "curator" and "int64" or "text" })

if recipe == "queue" and action == "prepare" then
  for _, name in ipairs(assert(client:children("/"))) do -- from an earlier round on the same server
    assert(not name:find("^queue") or client:delete("/" .. name, { recursive = true }))
  end
  measure.fill(queue, measure.size)
elseif recipe == "queue" then
  print((assert(queue:size())))
elseif action == "prepare" then
  assert(counter:set(0))
else
  print((assert(counter:get())))
end
client:close()
