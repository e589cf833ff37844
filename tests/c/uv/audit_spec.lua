--- The files of the audit log, while a server writes them.
local apache = require("support.apache")
local program = require("support.program")
local uv = require("luv")
local zk = require("zklua")
local zkserver = require("support.zkserver")

local ZKLUA = program.zklua()
local KB = 1024

describe("the files of the audit log", function()
  local dir, server, c
  before_each(function()
    dir = assert(uv.fs_mkdtemp((os.getenv("TMPDIR") or "/tmp") .. "/zklua-audit-XXXXXX"))
  end)
  after_each(function()
    if c then
      c:close()
    end
    if server then
      server:stop("sigkill")
    end
    c, server = nil, nil
    os.execute("rm -rf '" .. dir .. "'")
  end)

  local function write(name, text)
    local file = assert(io.open(dir .. "/" .. name, "wb"))
    assert(file:write(text))
    assert(file:close())
  end

  local function read(name)
    local file = io.open(dir .. "/" .. name, "rb")
    local text = file and file:read("*a")
    if file then
      file:close()
    end
    return text or ""
  end

  local function serve(...)
    server = zkserver.serve({ ZKLUA, "server", ... })
    c = assert(zk.connect(server.connect_string))
  end

  local function waits_for(text, name)
    assert(apache.wait_for(10, function()
      return read(name or "audit"):find(text, 1, true)
    end), text .. " is not there: " .. read(name or "audit"))
  end

  it("take the room that they may, whatever is written, and the newest lines stay", function()
    write("zoo.cfg", ("dataDir=%s/data\nclientPort=0\nclientPortAddress=127.0.0.1\naudit.enable=true\n" ..
      "audit.file=%s/audit\naudit.size=1M\n"):format(dir, dir))
    serve(dir .. "/zoo.cfg")
    for i = 1, 15 do
      local all = c:transaction()
      for j = 1, 90 do
        all:create(("/%d-%d-%s"):format(i, j, ("l"):rep(900)), "")
      end
      assert(all:commit())
      waits_for(("znode=/%d-90-"):format(i)) -- a backlog is written in pieces of 64 KiB, and only one fits a file
    end
    server:stop()
    waits_for("operation=serverStop\tresult=invoked\n")
    local size, files = 0, 0
    for name in assert(io.popen("ls " .. dir)):lines() do
      if name:find("^audit") then
        files = files + 1
        size = size + #read(name)
        assert.is_truthy(read(name):find("^%d%d%d%d%-[^\n]+result=success\n"))
        assert.is_truthy(read(name):find("result=%l+\n$"))
      end
    end
    assert.are.equal(10, files)
    assert.is_true(size > 800 * KB and size <= 1024 * KB, size .. " bytes")
  end)

  -- Writes more than one file holds.
  local function overflow(name)
    write("zoo.cfg", ("dataDir=%s/data\nclientPort=0\nclientPortAddress=127.0.0.1\naudit.enable=true\n" ..
      "audit.file=%s/%s\naudit.size=1M\n"):format(dir, dir, name))
    serve(dir .. "/zoo.cfg")
    for i = 1, 200 do
      assert(c:create(("/%d-%s"):format(i, ("l"):rep(900))))
    end
  end

  it("are rotated beside the target of a link, and keep their mode", function()
    os.execute(("cd %s && : >real && chmod 600 real && ln -s real link"):format(dir))
    overflow("link")
    waits_for("znode=/200-", "real")
    assert.is_truthy(read("real.1"):find("operation=create", 1, true))
    assert.equal("link", assert(uv.fs_lstat(dir .. "/link")).type)
    assert.equal(384, assert(uv.fs_stat(dir .. "/real")).mode % 512) -- 0600
  end)

  it("are not rotated if they are a fifo", function()
    os.execute(("mkfifo %s/pipe"):format(dir))
    local reader = program.start({ "sh", "-c", 'exec cat "$0/pipe" >"$0/got"', dir })
    overflow("pipe")
    waits_for("znode=/200-", "got")
    server:stop()
    reader:finish()
    assert.equal("fifo", assert(uv.fs_lstat(dir .. "/pipe")).type)
  end)

  it("may be taken away by who rotates logs", function()
    serve("--memory", "--listen", "127.0.0.1:0", "--audit", dir .. "/audit")
    assert(c:create("/a", ""))
    waits_for("znode=/a\t")
    assert.equal(0, uv.fs_stat(dir .. "/audit").mode % 8) -- nothing for everybody
    assert(os.rename(dir .. "/audit", dir .. "/old"))
    assert(c:create("/b", ""))
    waits_for("znode=/b\t")
    assert.is_nil(read("audit"):find("znode=/a\t", 1, true))
  end)

  it("keep nobody from writing when their disk is full, and say what they lack", function()
    assert(uv.fs_symlink("/dev/full", dir .. "/audit"))
    serve("--memory", "--listen", "127.0.0.1:0", "--audit", dir .. "/audit")
    assert(c:create("/a", ""))
    assert(c:create("/b", ""))
    server:logs("dropped %d+ lines of the audit log %S+: No space left")
    assert(os.remove(dir .. "/audit"))
    assert(c:create("/c", ""))
    waits_for("znode=/c\t")
    -- The start, /a and /b are each written or counted. A batch in flight can reach the new file before the count.
    local before = read("audit"):match("^(.*\n)[^\n]*znode=/c\t")
    local lost = assert(before:match("operation=auditLinesLost\tcount=([123])\tresult=failure\n"), before)
    assert.equal(3, lost + select(2, before:gsub("operation=create", "")), before)
  end)

  it("keep nobody waiting when their disk hangs", function()
    -- A pipe that somebody holds and does not read, which takes 64 KiB.
    local reader = program.start({ "sh", "-c", 'mkfifo "$1" && exec 3<"$1" && echo open && exec sleep 60', "sh",
      dir .. "/audit" })
    assert(apache.wait_for(10, function()
      return uv.fs_stat(dir .. "/audit")
    end))
    serve("--memory", "--listen", "127.0.0.1:0", "--audit", dir .. "/audit")
    reader:says("open")
    for i = 1, 200 do
      assert(c:create(("/%d-%s"):format(i, ("l"):rep(900)), ""))
    end
    assert(c:get("/"))
    reader:kill("sigkill")
    reader:finish()
  end)

  it("are for a server that can write them", function()
    local result = program.run({ ZKLUA, "server", "--memory", "--listen", "127.0.0.1:0", "--audit", dir })
    assert.are.equal(1, result.code)
    assert.is_truthy(result.stderr:find("cannot write the audit log " .. dir .. ": Is a directory", 1, true))
  end)
end)
