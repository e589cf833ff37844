-- The step-down example of the election guide, with and without its shield.
local check = dofile("tools/check_docs.lua")
local company = require("support.company")
local program = require("support.program")

describe("the election guide's step-down code #once", function()
  local us = company.for_each(before_each, after_each)
  local example = check.read_file("docs/developing/leader-election.md"):match("## Step down.-```lua endless\n(.-)```")

  -- Ends one term with `appoint` and the next with SIGTERM.
  local function output_of(code)
    local leader = program.start({ program.zklua(), "-e", code }, { env = { ZKLUA_SERVER = us:connect_string() } })
    finally(function() leader:kill("sigkill") end)
    leader:says("primary\n")
    local election = us:client():election("/database", { id = "other" })
    us.zk.spawn(election.campaign, election, function() end)
    us:eventually(function() return election:appoint("other") end)
    leader:says("primary\n.*primary\n")
    leader:kill("sigterm")
    local result = leader:finish()
    return result.stdout .. result.stderr
  end

  it("runs after each term", function()
    assert.equal("primary\nreplica\nprimary\nreplica\n", output_of(example))
  end)

  it("silently does not run without zk.shield", function()
    assert.equal("primary\nprimary\n", output_of(example:gsub("zk%.shield%(set_role, ", "set_role(")))
  end)
end)
