-- zklua and Apache ZooKeeper reconfigure one ensemble, and hand the leadership to each other.
local Processes = require("c.ensemble.processes")
local apache = require("support.apache")
local java = require("support.java")

describe("a mixed ensemble #once", function()
  local members

  before_each(function()
    members = Processes.new("reconfigEnabled=true\nskipACL=yes\nstandaloneEnabled=false")
  end)

  after_each(function()
    members:close()
  end)

  local function await(condition)
    assert(apache.wait_for(60, condition), members.running[1].stderr .. members.running[2].stderr)
  end

  --- The roles in a server's list: "vv-" for two voters and no server 3, "vvo" if that is an observer.
  local function roles(id)
    local found = { "-", "-", "-" }
    for server, role in members:run(id, "config").stdout:gmatch("server%.(%d)=%S+:(%l+);") do
      found[tonumber(server)] = role == "observer" and "o" or "v"
    end
    return table.concat(found)
  end

  --- A request or its reply is lost when a role ends, so requests are repeated until they have had their effect.
  local function reconfig(at, expected, ...)
    local arguments = { "reconfig", "--force", ... }
    await(function()
      return roles(at) == expected or members:run(at, (table.unpack or unpack)(arguments)).code == 0
    end)
    for id = 1, 3 do
      await(function() return roles(id) == expected end)
    end
    await(function() return members:run(3, "create", "--sequential", "/n").code == 0 end)
  end

  it("adds, removes and demotes servers under either kind of leader", function()
    members:start(3, { 1, 3 }, { apache = java.REFERENCE })
    members:await(3, "not currently serving")
    members:start(1, { 1, 3 })
    assert.equal(3, members:leader({ 1, 3 }))
    members:start(2, { 1, 2, 3 })
    members:leader({ 1, 2, 3 })

    reconfig(1, "vvv", "--add", members:line(2))
    local refused = members:run(1, "reconfig", "--add", members:line(2) .. ";2281")
    assert.matches("server 3 runs Apache ZooKeeper 3%.[%d.]+, which cannot read a TLS port", refused.stderr)
    assert.equal("vvv", roles(1))
    reconfig(2, "vv-", "--remove", "3")
    await(function() return members:leader({ 1, 2, 3 }) ~= 3 end)
    reconfig(3, "vvo", "--add", (members:line(3):gsub("participant", "observer")))
    members:await(3, "Mode: observer")
    reconfig(1, "vvv", "--add", members:line(3))
    members:await(3, "Mode: follower")
    reconfig(3, "--v", "--remove", "1,2")
    await(function() return members:leader({ 1, 2, 3 }) == 3 end)
  end)
end)
