-- Under the name zkCli.sh, surplus arguments of a writing command are ignored with a warning.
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

  it("warns that a version after the arguments of set and delete is no condition", function()
    local result = run("create /a old\nset /a new 7\nget /a\ndelete /a 8 'x y'\ncreate /a again\nget /a\n")
    assert.same({
      "set: ignored extra arguments, as Apache's zkCli does: 7; to require a version, use -v VERSION",
      "delete: ignored extra arguments, as Apache's zkCli does: 8 'x y'; to require a version, use -v VERSION",
    }, warnings(result))
    assert.matches("new\n.*again\n", result.stdout)
  end)

  it("warns in one line, with the usage of a command that has no -v", function()
    assert.same({ [[deleteall: ignored extra arguments, as Apache's zkCli does: '/b\x0a/c'; ]]
      .. "usage: deleteall [-b batch] path" }, warnings(run("", "deleteall", "/a", "/b\n/c")))
  end)

  it("does not warn without surplus arguments, or for a command that only reads", function()
    assert.same({}, warnings(run("create /a old\nset -v 0 /a new\ngetAcl /a 7\ndelete /a\n")))
  end)
end)
