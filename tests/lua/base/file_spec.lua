-- A file that is written as a whole, in a folder that others may write to.
local file = require("zklua.base.file")
local capabilities = require("support.capabilities")
local files = require("support.file")
local uv = require("luv")

describe("a whole file", function()
  local folder, name

  local function entries()
    local list = {}
    for entry in uv.fs_scandir_next, assert(uv.fs_scandir(folder)) do
      list[#list + 1] = entry
    end
    return list
  end

  before_each(function()
    folder = assert(uv.fs_mkdtemp("/tmp/zklua-file-XXXXXX"))
    name = folder .. "/settings"
  end)

  after_each(function()
    for _, entry in ipairs(entries()) do
      assert(os.remove(folder .. "/" .. entry))
    end
    assert(os.remove(folder))
  end)

  it("is private from its creation on, unless it is shared", function()
    local output = assert(require("zklua.core").output_file(name))
    assert.equal("600", ("%o"):format(uv.fs_stat(folder .. "/" .. entries()[1]).mode % 512))
    assert(output:commit())
    assert.equal("600", ("%o"):format(uv.fs_stat(name).mode % 512))
    assert(file.write(name .. "-shared", "x", nil, true))
    assert.equal(uv.fs_stat(files.write(name .. "-plain", "x")).mode, uv.fs_stat(name .. "-shared").mode)
  end)

  it("keeps its permissions, and leaves nothing beside it", function()
    assert.is_true(file.write(name, "a"))
    assert(uv.fs_chmod(name, 384)) -- 0600
    assert.is_true(file.write(name, "b"))
    assert.equal("b", file.read(name))
    assert.equal(384, assert(uv.fs_stat(name)).mode % 512)
    assert.same({ "settings" }, entries())
    assert(uv.fs_chmod(name, 256)) -- 0400: whoever writes may replace it
    assert.is_true(file.write(name, "c"))
    assert.is_nil((file.write(folder .. "/absent/settings", "d")))
  end)

  it("is written through a link", function()
    assert(uv.fs_symlink("target", name))
    assert.is_true(file.write(name, "ours"))
    assert.equal("link", assert(uv.fs_lstat(name)).type)
    assert.equal("ours", files.read(folder .. "/target"))
  end)

  it("does not follow a link, or take the owner of a file, that another user left in a public folder #extra", function()
    capabilities.need(pending, "chown")
    assert(uv.fs_chmod(folder, 511)) -- 0777
    files.write(folder .. "/target", "precious")
    assert(uv.fs_symlink("target", folder .. "/link"))
    assert(uv.fs_lchown(folder .. "/link", 1234, 1234))
    assert.matches("Permission denied", select(2, file.write(folder .. "/link", "ours")))
    assert.equal("precious", files.read(folder .. "/target"))
    assert(uv.fs_chown(files.write(name, "theirs"), 1234, 1234))
    assert.is_true(file.write(name, "ours"))
    assert.equal(0, assert(uv.fs_stat(name)).uid)
    assert.equal("600", ("%o"):format(uv.fs_stat(name).mode % 512))
  end)
end)
