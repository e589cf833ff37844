--- What every verb prints with --json: one object a line, with the fields that verbs/nodes/init.lua
--- names.
local desks = require "support.shell"
local json = require "zklua.cli.display.json"
local verbs = require "zklua.cli.verbs"
local zk = require "zklua"

-- What each verb is asked, and the fields of each object that it answers with.
local CASES = {
  { "ls /", { "children path" } },
  { "ls -s /a /b", { "children path stat", "children path stat" } },
  { "ls -R /a", { "path", "path" } },
  { "get /a /null", { "data path stat", "data path stat" } },
  { "get /bytes", { "data_base64 path stat" } },
  { "stat /a", { "path stat" } },
  { "create -s /a/ x", { "path" } },
  { "set /a new", { "path stat" } },
  { "delete /b", { "path" } },
  { "deleteall /a", { "count path" } },
  { "ensure /c/d", { "path" } },
  { "sync", { "path" } },
  { "getEphemerals", { "ephemerals path" } },
  { "getAllChildrenNumber /a", { "count path" } },
  { "getAcl /a", { "acl path" } },
  { "setAcl -R /a open", { "path stat", "path stat" } },
  { "addauth digest a:b", { "scheme" } },
  { "whoami", { "identities" } },
  { "setquota -n 5 /a", { "path quota" } },
  { "listquota /q", { "path quota used" } },
  { "delquota /q", { "path" } },
  { "addWatch /a", {} },
  { "removewatches /watched", { "kind path" } },
  { "config", { "config connect path stat" } },
  { "version", { "version" } },
}

-- Of these every line has to parse, whatever is in it.
local LINES = { "tree /", "find /", "grep x /", "du /", "count /", "pwd", "wait /a", "every 1s pwd",
  "cp /a /copy", "mirror /a /copy", "diff /a /b", "dump /a", "queue put /line x", "queue failed /line",
  "task submit /pool kind x", "queues", "locks", "elections", "tasks", "members", "services",
  "once /job --status", "help", "help get", "printwatches" }

-- What cannot be tried here, or has nothing to print but what others say.
local ELSEWHERE = {}
for name in ("reconfig cd watch edit load lock elect semaphore member register history redo connect close quit")
  :gmatch("%a+") do
  ELSEWHERE[name] = true
end

-- These need real servers, directories or a program: live_spec.lua, doctor_spec.lua, past_spec.lua,
-- expire_spec.lua, admin/preflight_spec.lua and page/start_spec.lua look at them.
for _, name in ipairs({ "status", "top", "doctor", "preflight", "show", "at", "restore", "expire", "page" }) do
  ELSEWHERE[name] = true
end

local function fields(line)
  local names = {}
  for name in pairs(assert(json.decode(line))) do
    names[#names + 1] = name
  end
  table.sort(names)
  return table.concat(names, " ")
end

describe("with --json", function()
  for _, case in ipairs(CASES) do
    it("parses " .. case[1], function()
      local desk = desks.new({ interactive = true })
      for _, line in ipairs({ "ensure /a/x /b /watched /q", "create /bytes", "set -b /bytes /wA=",
        "setquota -n 5 /q", "addWatch /watched" }) do
        assert(desk:run(line))
      end
      desk.client:create("/null", zk.null)
      desk.shell.json = true
      local found = {}
      for line in assert(desk:run(case[1])):gmatch("[^\n]+") do
        found[#found + 1] = fields(line)
      end
      assert.same(case[2], found)
    end)
  end

  it("parses what all others print", function()
    local desk = desks.new({ json = true, interactive = true })
    assert(desk:run("ensure /a /b/x"))
    assert(desk:run("set /a x"))
    for _, line in ipairs(LINES) do
      local name = line:match("%a+")
      if name == "every" then -- goes on until it is ended
        local task = zk.spawn(desk.run, desk, line)
        zk.sleep(0.01)
        task:cancel()
        task:wait()
      else
        desk:run(line)
      end
      for one in desk.out:gmatch("[^\n]+") do
        assert.truthy(json.decode(one), line .. ": " .. one)
      end
    end
  end)

  it("tells null data from none", function()
    local desk = desks.new({ json = true })
    desk.client:create("/none")
    desk.client:create("/null", zk.null)
    assert.matches('^{"data":"","path"', desk:run("get /none"))
    assert.matches('^{"data":null,"path"', desk:run("get /null"))
  end)

  it("is looked at for each verb", function()
    local seen = {}
    for _, case in ipairs(CASES) do
      seen[case[1]:match("^%a+")] = true
    end
    for _, line in ipairs(LINES) do
      seen[line:match("^%a+")] = true
    end
    for _, group in ipairs(verbs.groups()) do
      for _, name in ipairs(group.names) do
        assert.truthy(seen[name] or ELSEWHERE[name], name)
      end
    end
  end)
end)
