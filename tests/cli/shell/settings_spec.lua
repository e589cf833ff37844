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
end)
