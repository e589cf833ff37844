-- The step-down example of the election guide.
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

  it("logs once for each term that the term's own function can no longer run commands", function()
    local demotion = 'print("primary") term:sleep(math.huge) zk.run({ "echo", "late" }) zk.run({ "echo", "late" })'
    local output = output_of(example:gsub("assert%(set_role%(\"primary.-huge%)", demotion))
    assert.matches("^primary\nreplica\nprimary\nreplica\n[^\n]*zk.run did not start echo: LOST: [^\n]*appointed[^\n]*\n"
      .. "[^\n]*zk.run did not start echo: CANCELLED[^\n]*step_down\n$", output)
  end)

  it("is not starved by another task that ignores its cancellation", function()
    local spinner = 'require("zklua").spawn(function() while true do pcall(require("zklua").sleep, 1) end end) '
    assert.matches("replica\nprimary\nreplica\n", output_of(spinner .. example))
  end)

  for where, start in pairs({ ["the main task"] = "lead()",
    ["another task"] = "zk.spawn(lead) zk.sleep(60)",
    ["a task that has begun it"] = "zk.spawn(lead) zk.sleep(60) e:resign() zk.shield(zk.sleep, 0.5)" }) do
    it(("may block and outlast the limits after SIGTERM in %s #heavy"):format(where), function()
      local leader = program.start({ program.zklua(), "-e", [[
        local zk = require "zklua"
        local e = assert(zk.connect()):election("/e")
        local function lead()
          e:campaign(function(term) print("leading") term:sleep(60) end, {
            step_down = function()
              zk.group(function(group)
                group:spawn(function()
                  print("demoting")
                  os.execute("sleep 0.3")
                  for _ = 1, 1e7 do end
                  assert(zk.run({ "sleep", "5" }))
                  print("demoted")
                end)
              end)
            end })
        end ]] .. start }, { env = { ZKLUA_SERVER = us:connect_string() } })
      finally(function() leader:kill("sigkill") end)
      leader:says("leading")
      leader:kill("sigterm")
      local signalled = us.zk.now()
      assert(us:client():election("/e"):latch())
      assert.is_true(us.zk.now() - signalled >= 5)
      assert.equal("leading\ndemoting\ndemoted\n", leader:finish().stdout)
    end)
  end
end)
