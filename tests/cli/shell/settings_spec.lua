local program = require("support.program")
local uv = require("luv")

describe("rc.lua #once", function()
  local folder

  before_each(function()
    folder = assert(uv.fs_mkdtemp(uv.os_tmpdir() .. "/zklua-settings-XXXXXX"))
    assert(uv.fs_mkdir(folder .. "/zklua", 448))
  end)

  after_each(function()
    os.execute("rm -r '" .. folder .. "'")
  end)

  local function run(text, words, stdin)
    local file = assert(io.open(folder .. "/zklua/rc.lua", "w"))
    file:write(text)
    file:close()
    return program.run({ program.zklua(), (table.unpack or unpack)(words) },
      { stdin = stdin, env = { XDG_CONFIG_HOME = folder, ZKLUA_SERVER = false } })
  end

  it("names servers, for verbs and for programs", function()
    local names = "server = 'test' servers = { test = 'memory:', far = '127.0.0.1:1' }"
    assert.equal("zookeeper\n", run(names, { "ls", "/" }).stdout)
    assert.equal("zookeeper\n", run(names, { "-s", "test", "ls", "/" }).stdout)
    local result = run(names, { "-s", "far", "-timeout", "100", "-e", "assert(zk.connect())" })
    assert.matches("127.0.0.1:1: ", result.stderr, 1, true)
    result = run(names, { "-s", "far" }, "connect test\nls /\n") -- which nobody needs
    assert.same({ "zookeeper\n", "" }, { result.stdout, result.stderr })
  end)

  it("has aliases, and verbs of one's own", function()
    local text = [[
      server = "memory:"
      aliases = { top = "ls /zookeeper" }
      verbs = {
        count_all = function(sh, path) return #assert(sh:client():children(path)) end,
        fail = function() return nil, "NONODE: as said", "NONODE" end,
      }]]
    local result = run(text, {}, "top\ncount_all /\nfail\nhelp top\n")
    assert.matches("^config\nquota\n1\n", result.stdout)
    assert.equal("zklua: line 3: NONODE: as said\n", result.stderr)
    assert.equal(1, result.code)
  end)

  it("has verbs whose failed assert is a failure as any, and whose mistakes show where they are", function()
    local text = [[server = "memory:" verbs = {
      hosts = function(sh) return #assert(assert(sh:client()):children("/hosts")) end,
      slip = function(sh) return sh.nothing.x end }]]
    local result = run(text, { "hosts" })
    assert.same({ 1, "zklua: NONODE: /hosts does not exist (children)\n" }, { result.code, result.stderr })
    assert.matches("^zklua: rc:3: attempt to index .-\nstack traceback:\n", run(text, { "slip" }).stderr)
  end)

  it("marks production, where nothing is deleted without being asked", function()
    local text = "server = 'prod' servers = { prod = { 'memory:', production = true } }"
    local result = run(text, {}, "create /a\ndelete /a\ndeleteall /a\ndelete --yes /a\n")
    assert.equal("/a\n", result.stdout)
    assert.matches("line 2: confirmation required: use %-%-yes to delete /a\n.*line 3: confirmation", result.stderr)
  end)

  it("stops what would go wrong with a mistake in it", function()
    local result = run("\nservrs = {}", { "-s", "memory:", "ls", "/" })
    assert.equal(2, result.code)
    assert.matches("rc.lua:2: unknown setting servrs", result.stderr, 1, true)
  end)

  it("starts local: with a default that another one makes needless #heavy", function()
    local result = run(('server = "local:%s/data" history = "0" history_size = "1G"'):format(folder), { "ls", "/" })
    assert.same({ 0, "zookeeper\n", "" }, { result.code, result.stdout, result.stderr })
  end)

  it("is rejected if an entry has no effect, before a command or script runs", function()
    for text, message in pairs({
      ["servers = { shop = { 'memory:', acl = 'creator' } }"] =
        ":1: servers.shop: unknown option acl; set acl outside of servers, for all of them",
      ["servers = { shop = { 'memory:', tls = true } }"] = ":1: servers.shop: unknown option tls; write tls: before",
      ["servers = { shop = { 'memory:', prodution = true } }"] =
        ":1: servers.shop: unknown option prodution; a named server has an address, production and colour",
      ["servers = { shop = { 'memory:', production = 'no' } }"] =
        ":1: servers.shop: production must be a boolean, not a string",
      ["servers = { shop = { 'zk1:2181', 'zk2:2181' } }"] = ":1: servers.shop: unknown item 2; write all hosts in one",
      ["servers = { shop = { { 'memory:', production = true } } }"] =
        ':1: servers.shop: the address must be a list, but has the key "production": put options after that list',
      ["servers = { 'zk1:2181', shop = 'memory:' }"] = ":1: each entry of servers needs a name",
      ["aliases = { 'll = ls -s' }"] = ":1: each entry of aliases needs a name",
      ["aliases = { ll = { 'ls', '-s' } }"] = ":1: aliases.ll: expected a command line",
      ["verbs = { ll = 'ls -s' }"] = ":1: verbs.ll: expected a function",
      ["aliases = { ll = 'ls' } verbs = { ll = function() end }"] = ": ll is in both aliases and verbs",
    }) do
      for _, words in ipairs({ { "-s", "shop", "create", "/a" }, { "-s", "shop", "-e", "print(1)" } }) do
        local result = run(text, words)
        assert.same({ 2, "" }, { result.code, result.stdout }, text)
        assert.matches("rc.lua" .. message, result.stderr, 1, true)
      end
    end
  end)
end)
