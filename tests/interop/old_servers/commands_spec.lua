-- The commands on imitations of ZooKeeper 3.5, 3.4 and ClickHouse Keeper.
local old_server = require("support.old_server")
local program = require("support.program")
local visitor = require("support.visitor")
local words = require("zklua.cli.shell.words")
local zk = require("zklua")
local zkserver = require("support.zkserver")

-- The operations by which a client finds out what a server supports: whoAmI, checkWatches, getEphemerals.
local PROBES = { ["107"] = true, ["17"] = true, ["103"] = true }
local VERSIONS = { ["3.4"] = "3%.4%.13", ["3.5"] = "3%.5%.10", keeper = "Keeper 23%.3" }

-- Commands in order, each with a pattern for its output.
local WORKING = {
  { "create -p /app/a one", "" }, { "set /app/a two", "" }, { "ensure /app/b/c", "" }, { "sync /app", "" },
  { "get /app/a", "^two" }, { "ls /app", "^a\nb\n$" }, { "stat /app/a", "[vV]ersion%W+1" },
  { "count /app", "^3\n$" }, { "getAllChildrenNumber /app", "3\n$" }, { "tree /app", "c\n" },
  { "find /app --name c", "^/app/b/c\n$" }, { "grep two /app", "/app/a" }, { "du /app", "/app" },
  { "wait /app/a --value two", "" }, { "every -n 1 1 get /app/a", "two" },
  { "cp /app /copy", "" }, { "set /copy/a three", "" }, { "mirror --yes /app /copy", "" }, { "diff /app /copy", "^$" },
  { "delete /copy/a", "" }, { "deleteall --yes /copy", "" },
  { "setAcl /app/b/c world:anyone:cdra", "" }, { "getAcl /app/b/c", "anyone.*cdra" },
  { "lock /l -- echo locked", "^locked\n$" }, { "semaphore /s 2 -- echo permit", "^permit\n$" },
  { "elect /e -- echo leader", "^leader\n$" }, { "once /o -- echo first", "^first\n$" },
  { "member /m/a x -- echo member", "^member\n$" },
  { "queue put /q one two", "" }, { "queue take /q", "^one" }, { "queues /q", "/q" },
}

for _, kind in ipairs(old_server.KINDS) do
  describe("commands on an imitation of " .. kind .. " #once", function()
    local backend, server

    local function start(line, options)
      local argv = { program.zklua(), "-s", server.connect_string, (table.unpack or unpack)(words.texts(line)) }
      return program.start(argv, options)
    end

    local function succeeds(line, pattern, options)
      local result = start(line, options):finish()
      assert.equal(0, result.code, line .. ": " .. result.stderr .. result.stdout)
      assert.matches(pattern, result.stdout, nil, nil, line .. ": " .. result.stdout)
      assert.is_nil(result.stderr:find("connection") or result.stderr:find("expired"), line .. ": " .. result.stderr)
      return result.stdout
    end

    local function refuses(line, pattern)
      local result = start(line):finish()
      assert.are_not.equal(0, result.code, line)
      assert.matches(pattern, result.stderr)
    end

    lazy_setup(function()
      backend = zkserver.start()
      server = old_server.start(kind, backend)
    end)

    lazy_teardown(function()
      server:stop()
      backend:stop()
    end)

    after_each(function()
      for _, request in ipairs(server:take_unknown()) do
        assert(PROBES[request], "the server did not know request " .. request)
      end
    end)

    it("read, write, copy and run commands under recipes", function()
      for _, step in ipairs(WORKING) do
        succeeds(step[1], step[2])
      end
      succeeds("load - /loaded", "", { stdin = succeeds("dump /app", '"two"') })
      succeeds("edit /loaded/a", "", { env = { VISUAL = "sed -i s/two/edited/" } })
      succeeds("get /loaded/a", "^edited")
      succeeds("", "/app/mine\n/app/mine\n", { stdin = "addauth digest ann:secret\ncreate -e /app/mine\n"
        .. "getEphemerals\nget -w /app/a\nremovewatches /app/a\naddWatch /app\nremovewatches -r /app\n" })
      if kind ~= "3.5" then
        assert.is_nil(succeeds("ls /", "app"):find("%f[%w][lesm]\n"), "an empty parent was left")
      end
    end)

    it("watch a subtree", function()
      local c = assert(zk.connect(backend.connect_string))
      finally(function() c:close() end)
      assert(c:ensure("/w/a"))
      for _, line in ipairs({ "watch -R /w", "watch /w/a", "addWatch /w" }) do
        local watcher = start(line)
        assert(zkserver.wait_for(60, function()
          assert(c:set("/w/a", tostring(zk.now())))
          return watcher.stdout:find("! .*/w/a") or watcher.stdout:find("[cC]hanged.*/w/a") or watcher.code
        end), watcher.stdout)
        assert.is_nil(watcher.code, watcher.stderr)
        watcher:kill("sigterm")
        watcher:finish()
      end
    end)

    it("show what is held, and the server", function()
      local c = assert(zk.connect(server.connect_string, { id = "ann", session_timeout = 40 }))
      local page = visitor.start({ "-s", server.connect_string })
      finally(function()
        page:stop()
        c:close()
      end)
      local held = assert(c:lock("/held/lock"):acquire())
      assert(c:election("/held/election"):latch())
      assert(c:group("/held/group"):join("web-1", ""))
      assert(c:discovery("/held/services"):register("mail", { address = "10.0.0.7", port = 25 }))
      assert(c:tasks("/held/tasks"):submit("crawl", "x"))
      local doctor, session = start("doctor -v"), c:session().id
      assert.matches("127.0.0.1", succeeds("locks -l", "/held/lock.*ann.*" .. session), nil, true)
      succeeds("elections", "/held/election.*ann")
      succeeds("members /held/group", "web%-1")
      succeeds("services", "mail")
      succeeds("tasks /held", "/held/tasks")
      succeeds("status", "standalone.*" .. VERSIONS[kind])
      succeeds("top -n 1", session .. " +/held/")
      refuses("expire --yes " .. session, kind == "keeper" and "runs ClickHouse Keeper" or "runs Apache ZooKeeper")

      for view, text in pairs({ held = "/held/lock", servers = "standalone", sessions = session,
        ["node&path=/held"] = '"children":5', largest = "/held" }) do
        local stream = page:live("view=" .. view)
        stream:says(text)
        stream:close()
      end

      succeeds("locks --break --yes /held/lock", "")
      assert(held.lost:wait(60))

      local report = doctor:finish().stdout
      assert.matches("not run +request latency is low", report)
      assert.matches("ok +there is no request backlog", report)
      assert.matches((kind == "keeper" and "not run" or "ok") .. " +no sequence counter", report)
      assert.equal(kind ~= "keeper", report:find("no longer receives fixes") ~= nil, report)
      assert.is_nil(report:find("incomplete") or report:find("in the middle"), report)
    end)

    it("name the version that they need", function()
      succeeds("ensure /limited", "")
      refuses("whoami", "ZooKeeper 3%.7")
      if kind == "keeper" then
        refuses("setquota -n 5 /limited", "ClickHouse Keeper has no quotas")
      else
        refuses("setquota -N 5 /limited", "ZooKeeper 3%.7")
        succeeds("setquota -n 5 /limited", "")
        succeeds("listquota /limited", "5")
        succeeds("delquota /limited", "")
      end
      if kind == "3.5" then
        succeeds("create -c /container", "")
        succeeds("config", "")
      else
        refuses("create -c /container", "ZooKeeper 3%.5")
        refuses("create -t 1000 /ttl", "ZooKeeper 3%.5")
        refuses("config", "ZooKeeper 3%.5")
      end
      if kind == "3.4" then
        refuses("reconfig --yes --remove 2", "ZooKeeper 3%.5")
      end
    end)
  end)
end
