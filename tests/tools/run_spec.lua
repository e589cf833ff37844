local program = require("support.program")

-- tools/run by a user who is not root, as far as `id` says, with a home of its own.
describe("tools/run #once", function()
  local home, bin

  before_each(function()
    home = io.popen("mktemp -d"):read("*l")
    bin = home .. "/.local/bin"
    assert(os.execute(("mkdir '%s/tools' && printf '#!/bin/sh\\necho 1000\\n' >'%s/tools/id' "
      .. "&& chmod +x '%s/tools/id'"):format(home, home, home)))
    assert(os.execute(("ln -s $(command -v cc) $(command -v cmake) '%s/tools'"):format(home)))
  end)

  after_each(function()
    os.execute("rm -rf '" .. home .. "'")
  end)

  local function run(path)
    return program.run({ "tools/run", "-e", "print('ran')" }, { env = {
      HOME = home, LD_PRELOAD = false, -- a sanitizer would judge the shell's tools
      PATH = home .. "/tools:" .. path .. ":/usr/bin:/bin",
    } })
  end

  it("leaves a command of that name, and says so once", function()
    local result = run(bin)
    assert.equal("ran\n", result.stdout, result.stderr)
    assert.equal(("run: installed the 'zklua' command (%s/zklua)\n"):format(bin), result.stderr)
    assert.equal("", run(bin).stderr)
    result = program.run({ bin .. "/zklua", "-e", "print(zk._VERSION)" }, { cwd = "/" })
    assert.equal(0, result.code, result.stderr)
  end)

  it("takes the place of a tree that is gone", function()
    assert(os.execute(("mkdir -p '%s' && ln -s /gone/build/release/zklua '%s/zklua'")
      :format(bin, bin)))
    assert.truthy(run(bin).stderr:find("installed the 'zklua' command", 1, true))
  end)

  it("says what to do where the shell does not look at that folder yet", function()
    assert.equal(("run: installed the 'zklua' command; to use it, log in again or run: PATH=%s:$PATH\n")
      :format(bin), run("/nowhere").stderr)
    assert.equal("", run("/nowhere").stderr)
  end)

  it("leaves alone what is not ours", function()
    assert(os.execute(("mkdir -p '%s' && ln -s /gone/theirs '%s/zklua'"):format(bin, bin)))
    assert.equal("", run(bin).stderr)
    assert.equal("/gone/theirs", io.popen(("readlink '%s/zklua'"):format(bin)):read("*l"))
  end)
end)
