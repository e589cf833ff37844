--- The public functions that have no row in support/recipe_calls.lua, each with the reason.
local GROUPS = {
  ["it computes its result, and never waits"] = [[
    zk.code_of zk.now zk.hostname zk.format_zxid
    zk.acl.world zk.acl.auth zk.acl.ip zk.acl.digest zk.acl.sasl zk.acl.x509
    zk.path.join zk.path.parent zk.path.name zk.path.split zk.path.split_sequence zk.path.problem
  ]],
  ["it returns a handle without a request; the handle's methods have rows"] = [[
    Client:at Client:root Client:transaction Client:lock Client:rwlock RWLock:read RWLock:write Client:semaphore
    Client:multilock Client:election Client:queue Client:barrier Client:gate Client:countdown Client:group
    Client:discovery Client:settings Client:journal Client:counter Client:ids Client:partition Client:tasks
    Held:transaction Cache:changes
  ]],
  ["it adds an operation, which `commit` sends"] = [[
    Transaction:create Transaction:set Transaction:delete Transaction:check
  ]],
  ["it answers from memory"] = [[
    zk.prometheus Client:state Client:server Client:session Client:metrics Client:resolve Live:get Live:age
    Cache:age Held:valid_until Partition:mine
  ]],
  ["it waits only for the initial load, as Cache:get does"] = [[
    Cache:children Cache:pairs Cache:list Cache:skipped
  ]],
  ["it changes only the client's state; any request follows in the background"] = [[
    Client:on Client:unwatch Stream:detach Stream:close Live:close Cache:close CacheChanges:close Changes:close
    Queue:close Discovery:close Instance:done Instance:fail Partition:refresh Partition:close Tasks:close
  ]],
  ["it sends no request, and waits only for time or for a renewal of the lease; held/lease_spec.lua has that"] = [[
    Held:valid Held:sleep
  ]],
  ["it only raises an error"] = "Item:with",
  ["it belongs to tasks and processes, and uses no client; tests/lua/task has its waits"] = [[
    zk.spawn Task:wait Task:cancel Task:done zk.group Group:spawn Group:cancel zk.timeout zk.shield zk.sleep zk.pause
    zk.event Event:set Event:wait Event:wait_until zk.flag Flag:set Flag:is_set Flag:wait
    zk.channel Channel:put Channel:take Channel:close zk.run
  ]],
  ["it runs a test or controls a test server inside the process"] = [[
    zk.server zk.test Server:client Server:expire Server:cut Server:delay Server:drop_reply Server:drop_request
    Server:stop Server:start Server:close
  ]],
}

local reasons = {}
for reason, names in pairs(GROUPS) do
  for name in names:gmatch("%S+") do
    assert(not reasons[name], name .. " is listed twice")
    reasons[name] = reason
  end
end

return reasons
