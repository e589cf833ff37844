-- Under the name zkCli.sh, surplus arguments of a command are a version, or are ignored with a warning.
local program = require "support.program"
local uv = require "luv"

describe("zkCli.sh #once", function()
  local folder

  setup(function()
    folder = assert(uv.fs_mkdtemp((os.getenv("TMPDIR") or "/tmp") .. "/zkcli-XXXXXX"))
    assert(uv.fs_symlink(assert(uv.fs_realpath(program.zklua())), folder .. "/zkCli.sh"))
  end)

  teardown(function()
    os.remove(folder .. "/zkCli.sh")
    uv.fs_rmdir(folder)
  end)

  local function run(stdin, ...)
    return program.run({ folder .. "/zkCli.sh", "-server", "memory:", ... }, { stdin = stdin })
  end

  local function warnings(result)
    assert.not_matches("ignored", result.stdout)
    local list = {}
    for line in result.stderr:gmatch("[^\n]*ignored[^\n]*") do
      list[#list + 1] = line
    end
    return list
  end

  it("takes an integer after the arguments of set and delete as the version", function()
    for _, version in ipairs({ "7", "+7", "007", "-7" }) do
      local result = run(("create /a old\nset /a new %s\ndelete /a %s\nget /a\n"):format(version, version))
      assert.same({ 1, "old\n", {} }, { result.code, result.stdout, warnings(result) })
      assert.matches("line 2: version No is not valid : /a\nline 3: version No is not valid : /a\n", result.stderr)
    end
    local result = run("create /a old\nset /a new 0\nset /a newer -1\nget /a\ndelete /a 2\nls /\n")
    assert.same({ 0, "newer\n[zookeeper]\n" }, { result.code, result.stdout })
  end)

  it("changes nothing if that integer is too large for a version", function()
    local result = run("create /a old\nset /a new 4294967296\ndelete /a 99999999999999999999\nget /a\n")
    assert.same({ 2, "old\n" }, { result.code, result.stdout })
    assert.matches("line 2: set: invalid version 4294967296: expected", result.stderr, 1, true)
    assert.matches("line 3: delete: invalid version 99999999999999999999: expected", result.stderr, 1, true)
  end)

  it("ignores other extra words, and a version beside -v", function()
    local result = run("create /a old\nset -v 0 /a new 7\nget /a\nset /a x 1.5\ndelete /a 8 'x y'\ncreate /a again\n")
    assert.same({
      "set: ignored extra arguments, as Apache's zkCli does: 7; to require a version, use -v VERSION",
      "set: ignored extra arguments, as Apache's zkCli does: 1.5; to require a version, use -v VERSION",
      "delete: ignored extra arguments, as Apache's zkCli does: 8 'x y'; to require a version, use -v VERSION",
    }, warnings(result))
    assert.same({ 0, "new\n" }, { result.code, result.stdout })
  end)

  it("warns in one line, with the usage of a command that has no -v", function()
    assert.same({ [[deleteall: ignored extra arguments, as Apache's zkCli does: '/b\x0a/c'; ]]
      .. "usage: deleteall [-b batch] path" }, warnings(run("", "deleteall", "/a", "/b\n/c")))
  end)

  it("warns of a word that takes the place of `watch`, and hides a surplus password", function()
    local list = warnings(run("get / /c\naddauth digest a:b secret\n"))
    assert.matches("does: /c;", list[1], 1, true)
    assert.matches("does: ...;", list[2], 1, true)
  end)

  it("does not warn without surplus arguments", function()
    assert.same({}, warnings(run("create /a old\nset -v 0 /a new\nget /a watch\ndelete /a\n")))
  end)
end)
