-- core.private_file: a file that a thread reads or replaces.
local core = require("zklua.core")
local files = require("support.file")
local uv = require("luv")

describe("core.private_file", function()
  local dir, path

  before_each(function()
    dir = assert(uv.fs_mkdtemp((os.getenv("TMPDIR") or "/tmp") .. "/zklua-private-XXXXXX"))
    path = dir .. "/file"
  end)

  after_each(function()
    os.execute("rm -rf '" .. dir .. "'")
  end)

  local function finish(job)
    while job:result() == nil do
      uv.sleep(1)
    end
    return { job:result() }
  end

  local function write(...)
    local job = core.private_file(path, 10)
    for _, bytes in ipairs({ ... }) do
      job:add(bytes)
    end
    job:write()
    return finish(job)
  end

  local function read()
    local job = core.private_file(path, 10)
    job:read()
    return finish(job)
  end

  it("replaces a file, and takes over a temporary file that was left", function()
    assert.equal("ENOENT", read()[3])
    files.write(path, "old")
    files.write(path .. ".tmp", "a longer content")
    assert.same({ "" }, write("a\0", "", "12345678"))
    assert.same({ "a\00012345678" }, read())
    assert.equal(tonumber("600", 8), uv.fs_stat(path).mode % 4096)
    assert.is_nil(uv.fs_stat(path .. ".tmp"))
  end)

  it("keeps to its limit", function()
    files.write(path, "12345678901")
    assert.equal("EFBIG", read()[3])
    assert.equal("EFBIG", write("123456", "78901", "")[3])
    assert.equal("12345678901", files.read(path))
  end)

  it("writes through no link, and replaces only a regular file", function()
    local other = files.write(dir .. "/other", "other")
    for _, link in ipairs({ uv.fs_symlink, uv.fs_link }) do
      assert(link(other, path .. ".tmp"))
      assert.is_false(write("new")[1])
      assert(os.remove(path .. ".tmp"))
    end
    assert(uv.fs_symlink(other, path))
    assert.same({ false, "not a regular file" }, write("new"))
    assert.same({ false, "not a regular file" }, read())
    assert.equal("other", files.read(other))
  end)

  it("finishes a write after it was closed, and raises for calls out of order", function()
    local job = core.private_file(path, 10)
    assert.error_matches(function() job:result() end, "call read or write first")
    job:add("new")
    job:write()
    assert.error_matches(function() job:add("more") end, "called already")
    job:close()
    assert.error_matches(function() job:result() end, "closed")
    assert(require("support.zkserver").wait_for(20, function() return uv.fs_stat(path) end))
    assert.equal("new", files.read(path))
  end)
end)
