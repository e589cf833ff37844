--- Tells the real library that `sim.run` is running. A `main` or `check` function shares its caller's modules, and
--- those have the real library. Each simulated process has its own copy of this module, in which `world` stays nil.
local wrong = require "zklua.base.wrong"

---@class zklua.Simulation
---@field world { time: number }|nil  of the seed that is running
local simulation = {}

--- Raises an error during a simulation.
---@param what string  the call
function simulation.refuse_if_running(what)
  if simulation.world then
    wrong(("%s was called on the real zklua in a simulation: use the option `file`, which gives each process its "
      .. "own modules, or use only the argument of `main` or `check`"):format(what))
  end
end

return simulation
