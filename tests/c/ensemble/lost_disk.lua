--- Server 2 of three real processes loses its disk, which had one of the two copies of a write.
local assert = require("luassert")

local ALL = { 1, 2, 3 }

--- Checks that it elects no leader with the lagging server 3, and that the write survives.
---@param members tests.Processes
---@param others table  the options of Processes:start for servers 1 and 3
return function(members, others)
  members:start(1, ALL, others)
  members:start(3, ALL, others)
  members:start(2, ALL)
  members:leader(ALL)
  assert.equal(0, members:run(3, "create", "/before").code)
  members:stop(3)
  members:leader({ 1, 2 })
  assert.equal(0, members:run(1, "create", "/order", "paid").code)
  members:stop(1)
  members:stop(2)
  assert(os.execute(("rm -r '%s/2/version-2'"):format(members.directory)))

  members:start(3, ALL, others)
  members:start(2, ALL):says("this server has no data and does not vote", "stderr")
  assert.not_matches("Mode:", members:srvr(3))
  members:start(1, ALL, others)
  assert.equal(1, members:leader(ALL))
  assert.matches("^paid", members:run(2, "get", "/order").stdout)
end
