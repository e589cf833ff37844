-- An ensemble in which some members run the last release: see upgrade_trial.lua.
local capabilities = require("support.capabilities")
local releases = require("package.releases.list")
local seeds = require("support.seeds")

local FIRST, LAST = seeds(15, 4)
local last = releases[#releases]
local is_known = os.execute(("git cat-file -e %s 2>/dev/null"):format(last.commit)) == true
local it = capabilities.it_unless(not is_known and "the release is not in the git history"
  or _VERSION ~= "Lua 5.4" and "the release's module is built for Lua 5.4" or nil)

describe("an ensemble with members of the last release", function()
  it(("passes the trusting trial with seeds %d to %d"):format(FIRST, LAST), function()
    local trial = require("sim.upgrade_trial")
    for seed = FIRST, LAST do
      local ok, message, run = trial(seed)
      assert.is_true(ok, ("%s: tools/sim upgrade %d"):format(tostring(message), seed))
      local _, module = next(run.server.modules)
      assert.equal(last.version, module._VERSION:match("^%d+%.%d+"))
    end
  end)
end)
