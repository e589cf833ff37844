-- `watch -R` with a command.
local commands = require("support.commands")
local patience = require("support.patience")
local zk = require("zklua")
local zkserver = require("support.zkserver")

describe("watch -R with a command #once", function()
  local c, shell, watcher

  before_each(function()
    local servers = zkserver.shared().connect_string .. zkserver.fresh_path("watch")
    c, shell = assert(zk.connect(servers)), commands.new(servers)
    assert(c:ensure("/"))
  end)

  after_each(function()
    watcher:kill("sigkill")
    watcher:finish()
    c:close()
    shell:close()
  end)

  it("passes the subtree as JSON lines, in which names and data stay text", function()
    watcher = shell:start({ "watch", "-R", "-i", "/app", "--", "sh", "-c", 'cat; echo "$ZKLUA_PATH v$ZKLUA_VERSION."' })
    watcher:says("^/app v%.\n")
    assert(c:transaction():create("/app", "\255"):create("/app/a", ""):create('/app/a/$(x) "', "1\n2"):commit())
    watcher:says('%$%(x%).-/app v0%.\n')
    assert.matches('{"data_base64":"/w==","path":"/app"}\n{"data":"","path":"/app/a"}\n'
      .. '{"data":"1\\n2","path":"/app/a/$(x) \\""}\n/app v0.\n', watcher.stdout, 1, true)
    assert(c:delete("/app", { recursive = true }))
    watcher:says("v0%.\n/app v%.\n$")
    watcher:kill("sigterm")
    assert.equal(15, watcher:finish().signal)
  end)

  it("merges the changes during a run, and continues after a failed run", function()
    assert(c:create("/app/a", "0", { parents = true }))
    watcher = shell:start({ "watch", "-R", "-i", "/app", "--", "sh", "-c",
      "tail -n 1; until test -e go; do sleep 0.02; done; exit 3" })
    watcher:says('"0"')
    for i = 1, 200 do
      assert(c:set("/app/a", tostring(i)))
    end
    shell:file("go", "")
    watcher:says('"200"')
    watcher:says("/app: the command failed: exit status 3", "stderr")
    -- Usually two runs. A busy watcher may not have read the last changes when the first run ends.
    assert.is_true(select(2, watcher.stdout:gsub("\n", "")) < 10, watcher.stdout)
  end)

  it("does not run before a change without -i", function()
    assert(c:create("/app/a", "0", { parents = true }))
    watcher = shell:start({ "watch", "-R", "/app", "--", "tail", "-n", "1" })
    local count = 0
    patience.eventually(zk, function() -- a change during the first load is part of the initial state
      count = count + 1
      assert(c:set("/app/a", tostring(count)))
      return watcher.stdout:find("\n")
    end)
    assert.not_matches('"0"', watcher.stdout, 1, true)
  end)
end)
