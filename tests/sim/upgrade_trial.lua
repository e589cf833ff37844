-- The trusting trial during a rolling upgrade: some members run the last release. That release's own zklua.core is
-- built from git history, and loaded beside the current one.
--
-- Liveness is not checked if the faulty member runs that release, or if such members may have to join a leader whose
-- port is blocked.
local releases = require("package.releases.list")
local trusting = require("sim.trusting_trial")

local commit = releases[#releases].commit
local build = ("build/releases/%s/source/build"):format(commit)
assert(os.execute(("tools/build_release %s binding_lua"):format(commit)), "cannot build the Lua module in " .. build)
local module = assert(package.loadlib(build .. "/lua5.4/zklua/core.so", "luaopen_zklua_core"))()

--- One seed: true, or nil and what went wrong; and the run.
return function(seed, lines)
  return trusting(seed, lines, module)
end
