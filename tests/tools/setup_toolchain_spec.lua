-- tools/setup_toolchain with a stand-in for micromamba. The job clean builds with the real packages.
local files = require("support.file")
local program = require("support.program")
local uv = require("luv")

-- Its compiler prints its arguments.
local MICROMAMBA = [[#!/bin/sh
mkdir -p "$5/bin" "$5/lib/gcc/machine/16"
touch "$5/lib/gcc/machine/16/specs" "$5/bin/cmake"
ln -s /bin/echo "$5/bin/$(uname -m)-conda-linux-gnu-gcc"
]]

describe("tools/setup_toolchain #once", function()
  local dir

  local function install(micromamba)
    assert(uv.fs_chmod(files.write(dir .. "/micromamba", micromamba), tonumber("755", 8)))
    return program.run({ "tools/setup_toolchain", dir .. "/prefix" },
      { env = { PATH = dir .. ":" .. os.getenv("PATH"), LD_PRELOAD = false } })
  end

  before_each(function()
    dir = assert(uv.fs_mkdtemp(uv.os_tmpdir() .. "/zklua-toolchain-XXXXXX"))
  end)

  after_each(function()
    program.run({ "rm", "-rf", dir })
  end)

  it("installs once, into a prefix that can be moved, and adds a run path only for sanitizers", function()
    assert.equal(0, install(MICROMAMBA).code)
    local again = install("#!/bin/sh\nexit 99\n")
    assert.equal("0", again.code .. again.stdout .. again.stderr)
    assert(os.rename(dir .. "/prefix", dir .. "/moved"))
    assert.truthy(uv.fs_stat(dir .. "/moved/bin/cmake"))
    assert.is_nil(uv.fs_stat(dir .. "/moved/lib/zklua-toolchain/gcc/lib/gcc/machine/16/specs"))
    assert.equal("--sysroot=/ a.c\n", program.run({ dir .. "/moved/bin/cc", "a.c" }).stdout)
    assert.matches("-rpath,", program.run({ dir .. "/moved/bin/gcc", "-fsanitize=thread" }).stdout, 1, true)
  end)

  it("replaces no other program", function()
    program.run({ "mkdir", "-p", dir .. "/prefix/bin" })
    files.write(dir .. "/prefix/bin/cmake", "other")
    local result = install(MICROMAMBA)
    assert.equal(1, result.code)
    assert.matches("/prefix/bin/cmake exists", result.stderr, 1, true)
    assert.equal("other", files.read(dir .. "/prefix/bin/cmake"))
  end)

  it("adds no command if the download fails", function()
    local result = install("#!/bin/sh\nexit 1\n")
    assert.equal(1, result.code)
    assert.matches("micromamba could not install gcc", result.stderr, 1, true)
    assert.is_nil(uv.fs_lstat(dir .. "/prefix/bin/cc"))
  end)
end)
