local walks = require "zklua.cli.trees.walk"
local zk = require "zklua"

describe("a walk", function()
  local client

  before_each(function()
    client = zk.server():client()
  end)

  -- Children in transactions, `shape` says how many each level has.
  local function grow(path, shape, level)
    level = level or 1
    if not shape[level] then
      return
    end
    local transaction = client:transaction()
    for i = 1, shape[level] do
      transaction:create(("%s/%05d"):format(path, i), tostring(i))
    end
    assert(transaction:commit())
    for i = 1, shape[level] do
      grow(("%s/%05d"):format(path, i), shape, level + 1)
    end
  end

  local function each(...)
    local walk = walks.new(...)
    return walk.next, walk
  end

  local function paths_of(options)
    local list = {}
    local walk = walks.new(client, "/t", options)
    for node in walk.next, walk do
      list[#list + 1] = node.path
    end
    assert.is_nil((select(2, walk:next())))
    return list
  end

  for name, shape in pairs({ wide = { 5000 }, bushy = { 20, 20, 20 }, thin = { 2, 2, 2, 2, 2, 2, 2, 2, 2 },
    long = { 1, 1, 1, 1, 1, 1, 1, 1, 1, 1, 1, 1, 1, 1, 1, 1, 1, 1, 1, 1, 1, 1, 1, 1, 1, 1, 1 } }) do
    local tag = (name == "thin" or name == "long") and "" or " #heavy"
    it("gives all nodes of a " .. name .. " tree, each before what is below it" .. tag, function()
      client:create("/t")
      grow("/t", shape)
      local list = paths_of()
      local sorted = { (table.unpack or unpack)(list, 1, 0) }
      for i, path in ipairs(list) do
        sorted[i] = path
      end
      table.sort(sorted, function(a, b)
        return a:gsub("/", "\0") < b:gsub("/", "\0")
      end)
      assert.same(sorted, list)
      assert.equal(assert(client:count("/t")) + 1, #list)
      assert(client:delete("/t", { recursive = true }))
      assert.is_false((client:exists("/t")))
    end)
  end

  it("does not mind depth #heavy", function()
    local path = ""
    for _ = 1, 12 do
      local transaction = client:transaction()
      for _ = 1, 100 do
        path = path .. "/d"
        transaction:create(path)
      end
      assert(transaction:commit())
    end
    local count = 0
    for node in each(client, "/d") do
      count = count + 1
      assert.equal(count - 1, node.depth)
    end
    assert.equal(1200, count)
    assert(client:delete("/d", { recursive = true }))
    assert.is_false((client:exists("/d")))
  end)

  it("leaves out what goes meanwhile, what is too deep, and the server's own", function()
    client:create("/t")
    grow("/t", { 3000 })
    local count = 0
    for node in each(client, "/t", { data = true }) do
      count = count + 1
      if count == 10 then
        assert(client:delete("/t", { recursive = true }))
      end
      assert.truthy(node.data)
    end
    assert.is_true(count >= 10 and count < 3001)
    client:create("/t")
    grow("/t", { 2, 2 })
    assert.same({ "/t", "/t/00001", "/t/00002" }, paths_of({ depth = 1 }))
    for node in each(client, "/") do
      assert.is_nil(node.path:find("^/zookeeper"))
    end
  end)

  it("begins at the root of a view, or of a server", function()
    client:create("/t")
    client:create("/t/a")
    client:create("/t/a/b")
    for path, view in pairs({ ["/"] = client:at("/t"), ["/a"] = client:at("/t") }) do
      local list = {}
      for node in each(view, path) do
        list[#list + 1] = node.path
      end
      assert.equal(path == "/" and "/ /a /a/b" or "/a /a/b", table.concat(list, " "))
    end
    assert.equal("/", walks.new(client, "/"):next().path)
  end)

  it("tells what may not be read, and that there is nothing", function()
    client:create("/t")
    client:create("/t/x", "", { acl = { perms = "w", scheme = "world", id = "anyone" } })
    local codes = {}
    for node in each(client, "/t", { data = true }) do
      codes[node.path] = node.code or "read"
    end
    assert.same({ ["/t"] = "read", ["/t/x"] = "NOAUTH" }, codes)
    assert.same({ nil, "NONODE: /none does not exist (exists)", "NONODE" },
      { walks.new(client, "/none"):next() })
  end)
end)
