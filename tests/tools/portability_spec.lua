-- Selection, reporting and exit statuses of tools/portability. Its cells need chroots, so they do not run here.
local file = require("support.file")
local program = require("support.program")
local uv = require("luv")

describe("tools/portability #once", function()
  local dir

  before_each(function()
    dir = assert(uv.fs_mkdtemp((os.getenv("TMPDIR") or "/tmp") .. "/zklua-portability-XXXXXX"))
  end)

  after_each(function()
    os.execute("rm -rf '" .. dir .. "'")
  end)

  -- `commands` has shell scripts that replace the system's commands of the same name.
  local function run(commands, ...)
    for name, body in pairs(commands) do
      local script = assert(io.open(dir .. "/" .. name, "w"))
      script:write("#!/bin/sh\n", body, "\n")
      script:close()
      assert(uv.fs_chmod(dir .. "/" .. name, tonumber("755", 8)))
    end
    return program.run({ "tools/portability", "--cache", dir .. "/cache", ... },
      { env = { PATH = dir .. ":" .. os.getenv("PATH"), LD_PRELOAD = false } })
  end

  it("selects the cells that have all names of any argument", function()
    assert.equal("debian12/c/fetchcontent\ndebian13/lua5.3/rock\ndebian13/lua5.3/git\n",
      run({}, "--list", "lua5.3/debian13", "debian12/fetchcontent").stdout)
  end)

  it("rejects a selection without cells, and an unknown option", function()
    for _, argument in ipairs({ "debian11", "c/rock", "--all" }) do
      local result = run({}, "--list", "musl", argument)
      assert.equal(2, result.code)
      assert.truthy(result.stderr:find("'" .. argument .. "'", 1, true), result.stderr)
    end
  end)

  it("prints why a cell cannot run, and does not succeed if none ran", function()
    local result = run({ id = "echo 1000" }, "c/deb")
    assert.equal(3, result.code, result.stderr)
    assert.matches("\ndebian13 +c +%. +skipped +%- ", result.stdout)
    assert.matches("\nskipped: debian13/c/deb: a chroot needs root", result.stdout)
    assert.matches("\nskipped: musl/c/deb: the Debian packages are for glibc\n0 passed, 0 failed, 3 skipped\n$",
      result.stdout)
  end)

  it("fails the cells of a chroot that cannot be created, and names the log", function()
    local result = run({ id = "echo 0", unshare = 'while [ "${1#-}" != "$1" ]; do shift; done; exec "$@"',
      debootstrap = "echo no mirror; exit 1", micromamba = "exit 99" }, "debian13/lua5.3")
    assert.equal(1, result.code, result.stderr)
    assert.matches("\n0 passed, 2 failed, 0 skipped\n$", result.stdout)
    local log = result.stdout:match("\nFAILED: debian13/lua5.3/git: preparing the chroot failed; see ([^\n]+)")
    assert.equal("no mirror\n", file.read(log))
  end)
end)
