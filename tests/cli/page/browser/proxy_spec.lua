-- The web UI behind a real nginx, configured with the directives that docs/operating/web-ui.md lists.
local browsers = require("support.browser")
local files = require("support.file")
local nginx = require("support.nginx")
local visitors = require("support.visitor")

describe("the web UI behind nginx #once", function()
  local visitor, directives
  setup(function()
    visitor = visitors.start({ "-s", "memory:" })
    local found = {}
    for directive in files.read("docs/operating/web-ui.md"):gmatch("\n| `([^`]*;)` |") do
      found[#found + 1] = directive:gsub(":8090", ":" .. visitor.port)
    end
    directives = table.concat(found, "\n")
  end)
  teardown(function()
    visitor:stop()
  end)

  local function with_proxy(lines, fn)
    nginx.with({ server = ("location / {\n%s\n}"):format(lines) }, fn)
  end

  it("shows live views and runs commands", function()
    local browser = browsers.start()
    finally(function() browser:stop() end)
    with_proxy(directives, function(proxy)
      browser:open(("http://127.0.0.1:%d/%s/"):format(proxy.port, visitor.secret))
      browser:shows("Standalone, serving.*No recipes in use")
      browser:type("c")
      browser:shows("/>", ".prompt")
      browser:type("ls /", "Enter")
      browser:shows("zookeeper", ".log")
      assert.same({}, browser:complaints())
    end)
  end)

  it("rejects the proxy's own Host or Origin", function()
    local function answer(lines)
      local found
      with_proxy(lines, function(proxy)
        found = visitors.of(nil, proxy.port, visitor.secret):get("", { Host = "zk.test", Origin = "http://zk.test" })
      end)
      return found.status .. " " .. found.body
    end
    assert.matches("^200 ", answer(directives))
    assert.matches("^403 .*accepts only local requests", answer(directives .. "proxy_set_header Host $host;"))
    assert.matches("^403 .*cross%-origin request rejected", answer((directives:gsub("proxy_set_header[^\n]*", ""))))
  end)
end)
