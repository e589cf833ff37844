--- A holder and its rival in virtual time, for tests of what happens when a lease is not renewed.
local networks = require("zklua.scheduler.sim_net")

local Scene = {}
Scene.__index = Scene

--- Starts main(c, zk) as a process with a session timeout of 30 s. Its warnings go to `scene.log`.
function Scene:start(name, main, options)
  options = options or {}
  function options.log(_, message)
    self.log = self.log .. message .. "\n"
  end
  self[name] = self.start_process(name, function(zk)
    main(assert(zk.connect(options)), zk)
  end, 30, self.env)
  self:run(3)
end

function Scene:run(seconds)
  self.world:run(self.world.time + seconds)
  for _, process in ipairs({ self.holder, self.rival }) do
    assert(not process.failure, process.failure)
  end
end

--- A blocking call of the holder, from inside that process.
function Scene:block(seconds)
  self.world.time = self.world.time + seconds
  self.holder.core.set_time(self.world.time, self.holder:wall())
end

--- Partitions the holder until its session has expired.
function Scene:partition()
  self.network:part({ "holder" })
  self:run(60)
  self.network:heal()
  self:run(60)
end

--- Stops the server for longer than the lease. It renews every session when it starts.
function Scene:outage(seconds)
  self.server:crash()
  self:run(seconds or 31)
  self.server:start()
end

--- `env` has the environment variables of the processes.
return function(env)
  local world, server, start = require("support.world")()
  return setmetatable({ world = world, server = server, start_process = start, network = networks.of(world), log = "",
    env = env }, Scene)
end
