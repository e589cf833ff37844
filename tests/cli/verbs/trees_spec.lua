local desks = require "support.shell"
local json = require "zklua.cli.display.json"
local zk = require "zklua"

describe("verbs for trees", function()
  local desk, client

  before_each(function()
    desk = desks.new()
    client = desk.client
  end)

  local function make(nodes)
    for _, node in ipairs(nodes) do
      assert(client:create(node[1], node[2] or "", node[3]))
    end
  end

  local function check(cases)
    for _, case in ipairs(cases) do
      local out, message = desk:run(case[1])
      assert.equal(case[2], out, ("%s: %s"):format(case[1], tostring(message)))
    end
  end

  it("show, find and search", function()
    make({ { "/app", "top" }, { "/app/a", "one\nTwo" }, { "/app/a/x", "two" }, { "/app/a-1", "\255two" },
      { "/app/b" }, { "/app/e", "12345", { ephemeral = true } } })
    check({
      { "tree /app", "/app\n  a\n    x\n  a-1\n  b\n  e\n" },
      { "tree -L 1 /app/a /app/b", "/app/a\n  x\n/app/b\n" },
      { "find /app", "/app\n/app/a\n/app/a/x\n/app/a-1\n/app/b\n/app/e\n" },
      { "find /app -name a*", "/app\n/app/a\n/app/a-1\n" },
      { "find /app --ephemeral", "/app/e\n" },
      { "find /app --empty", "/app/b\n" },
      { "find /app --data two --name x", "/app/a/x\n" },
      { "find /app --larger 4 --newer 1h", "/app/a\n/app/e\n" },
      { "find /app --children 1", "/app\n" },
      { "grep two /app", "/app/a/x:two\n/app/a-1\n" },
      { "grep -i two /app/a", "/app/a:Two\n/app/a/x:two\n" },
      { "grep -il two /app/a", "/app/a\n/app/a/x\n" },
      { "grep --json two /app/a/x", '{"line":1,"path":"/app/a/x","text":"two"}\n' },
      { "count /app", "5\n" },
      { "count /app /app/a", "5\t/app\n1\t/app/a\n" },
      { "count /app/[a]", "1\t/app/a\n" },
    })
    assert.equal('{"bytes":10,"largest":{"bytes":7,"path":"/app/a"},"nodes":2,"path":"/app/a"}\n',
      (desk:run("du --json -s /app/a")))
    assert.same({ "10", "2", "7", "/app/a" },
      { desk:run("du /app"):match("^ *(%d+) +(%d+) +(%d+) +(%S+)\n") })
  end)

  it("search without a match: a failure that says nothing", function()
    make({ { "/a", "text" } })
    assert.same({ nil, "", "NOMATCH", "" }, { desk:run("grep -l none /a") })
    assert.equal("", desk.said)
  end)

  it("tell what is wrong, and go on", function()
    make({ { "/a", "" }, { "/a/secret", "x", { acl = { perms = "w", scheme = "world", id = "anyone" } } } })
    for _, case in ipairs({
      { "tree /none /a", "NOAUTH", "/a\n  secret (no permission)\n" },
      { "grep x /a", "NOAUTH", "" },
      { "find --newer soon /a", "USAGE", "" },
      { "wait -g -v x /a", "USAGE", "" },
      { "wait -t 10 --gone", "USAGE", "" },
      { "every soon ls", "USAGE", "" },
      { "every 1 lss", "USAGE", "" },
    }) do
      local _, message, code, out = desk:run(case[1])
      assert.same({ case[2], case[3] }, { code, out }, ("%s: %s"):format(case[1], tostring(message)))
    end
  end)

  it("go somewhere, and back", function()
    make({ { "/a" }, { "/a/b", "data" } })
    check({
      { "cd /a", "" }, { "pwd", "/a\n" }, { "get b", "data\n" }, { "cd b", "" }, { "cd -", "" },
      { "pwd", "/a\n" }, { "tree", "/a\n  b\n" }, { "cd ..", "" }, { "pwd", "/\n" },
    })
    assert.equal("NONODE", select(3, desk:run("cd /none")))
    check({ { "pwd", "/\n" } })
  end)

  it("wait until it is so", function()
    make({ { "/a", "1" } })
    check({ { "wait /a", "" }, { "wait -v 1 /a", "" }, { "wait -g /none", "" }, { "wait -c 0 /a", "" } })
    for _, case in ipairs({
      { "wait /a/b", function() client:create("/a/b") end },
      { "wait --children 2 /a", function() client:create("/a/c") end },
      { "wait --value 2 /a", function() client:set("/a", "2") end },
      { "wait --gone /a/b", function() client:delete("/a/b") end },
    }) do
      local waiting = zk.spawn(function() return desk.shell:run(require("zklua.cli.shell.words").texts(case[1])) end)
      zk.sleep(0)
      assert.is_false(waiting:done())
      case[2]()
      assert.same({ true, true }, { waiting:wait(25) })
    end
    for _, line in ipairs({ "wait -t 0.01s /a/x", "wait -t 0.01 /a/x" }) do
      assert.same({ nil, "TIMEOUT: /a/x does not exist after 0.01s", "TIMEOUT", "" }, { desk:run(line) })
    end
  end)

  it("repeat others, and go on after a failure", function()
    make({ { "/a", "1" } })
    local began = zk.now()
    check({ { "every -n 3 100ms get /a", "1\n1\n1\n" } })
    assert.is_true(zk.now() - began >= 0.2) -- nobody floods a server
    assert.equal("NONODE", select(3, desk:run("every --times=2 100ms get /none")))
    assert.truthy(desk.said:find("NONODE"))
  end)

  -- Lines of `watch --json` while `changes` are made, one after the other.
  local function watch(line, changes)
    local records = {}
    local running = zk.spawn(function() return desk.shell:run(require("zklua.cli.shell.words").texts(line)) end)
    zk.sleep(0.05)
    for _, change in ipairs(changes) do
      assert(change())
      local deadline = zk.now() + 10
      while desk.out == "" and zk.now() < deadline do
        zk.sleep(0.001)
      end
      for text in desk.out:gmatch("[^\n]+") do
        records[#records + 1] = json.decode(text)
      end
      desk.out = ""
    end
    running:cancel()
    assert.equal("CANCELLED", select(3, running:wait(25)))
    return records
  end

  it("tell changes with what is different", function()
    make({ { "/a", "1" }, { "/a/b", "x" } })
    desk.out = ""
    assert.same({
      { path = "/a", change = "changed", from = "1", to = "2" },
      { path = "/a", change = "children", added = { "c" }, removed = {} },
      { path = "/a", change = "children", added = {}, removed = { "b" } },
    }, watch("watch --json /a", {
      function() return client:set("/a", "2") end,
      function() return client:create("/a/c") end,
      function() return client:delete("/a/b") end,
    }))
    assert.same({
      { path = "/a/c", change = "changed", from = "", to = "new" },
      { path = "/a/c/d", change = "created", to = "" },
      { path = "/a/c/d", change = "deleted", from = "" },
    }, watch("watch --json -R /a", {
      function() return client:set("/a/c", "new") end,
      function() return client:create("/a/c/d") end,
      function() return client:delete("/a/c/d") end,
    }))
  end)

  it("show the lines of a new node, and none where it has none", function()
    local text = require("zklua.cli.verbs.trees.watch").text
    for data, lines in pairs({ x = "\n  + x", ["x\ny\n"] = "\n  + x\n  + y", [""] = "" }) do
      local shown = text({ path = "/a", change = "created", to = data }, nil, desk.shell)
      assert.equal("+ /a" .. lines, (shown:gsub("^%S+ ", "")))
    end
  end)
end)
