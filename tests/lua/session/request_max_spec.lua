-- Requests of more than 1 MiB: the option request_max, wherever it is set and whatever writes.
local desks = require("support.shell")
local files = require("support.file")
local program = require("support.program")
local request_max = require("zklua.session.request_max")
local served = require("support.served")
local uv = require("luv")
local zk = require("zklua")
local zkserver = require("support.zkserver")

local BIG = ("0123456789"):rep(500000) -- more than a server returns for a batch of reads

describe("request_max", function()
  local folder

  before_each(function()
    folder = assert(uv.fs_mkdtemp("/tmp/zklua-size-XXXXXX"))
  end)

  after_each(function()
    os.execute("rm -r " .. folder)
  end)

  it("is a number of bytes or a size", function()
    for text, bytes in pairs({ ["8M"] = 8388608, ["8m"] = 8388608, ["8 MiB"] = 8388608, ["8MB\n"] = 8388608,
      ["1.5M"] = 1572864, ["512k"] = 524288, ["1G"] = 1073741824, ["4000000"] = 4000000, ["0xfffff"] = 1048575,
      [2147483647] = 2147483647 }) do
      assert.equal(bytes, (request_max.parse(text)))
    end
    for _, size in ipairs({ "", "M", "8", "0", "-8M", "8X", "2G", "8M8", "1,5M", "2000.5", "17179869185G", 0 / 0 }) do
      assert.matches("such as 8M", select(2, request_max.parse(size)))
    end
  end)

  it("lets the library write and read large nodes, and is named at the limit", served(function(server, ann)
    local c = assert(server:client({ request_max = "8M" }))
    assert(c:create("/a", BIG))
    assert(c:transaction():set("/a", BIG .. "!"):commit({ repeatable = true }))
    assert.is_true(ann:get("/a") == BIG .. "!")
    local _, message, code = c:transaction():set("/a", BIG):create("/b", BIG):commit()
    assert.equal("LIMIT", code)
    assert.matches("limit of 8388608 bytes: its data is 10000000 bytes.*request_max", message)
    assert.matches("limit of 1048575 bytes.*request_max", select(2, ann:set("/a", BIG)))
    assert.error_matches(function() server:client({ request_max = "much" }) end, "request_max must be a size")
  end))

  it("lets queues and tasks carry large data", served(function(server)
    local c = assert(server:client({ request_max = "8M" }))
    local queue, tasks = c:queue("/queue"), c:tasks("/tasks")
    assert(queue:put(BIG))
    assert.is_true(assert(queue:take(30)).data == BIG)
    local name = assert(tasks:submit("echo", BIG))
    local worker = zk.spawn(tasks.work, tasks, { settle = 0, handlers = { echo = function(task)
      return task.data
    end } })
    assert.is_true(assert(tasks:result(name, { wait = 30 })) == BIG)
    tasks:close()
    worker:wait()
  end))

  it("applies to every command that writes #heavy", served(function(server)
    local c = assert(server:client({ request_max = "8M" }))
    local desk, file = desks.new(nil, c), files.write(folder .. "/big", BIG)
    for _, line in ipairs({ "create -p /a/one @" .. file, "set --create /a/two @" .. file, "cp /a /copy",
      "mirror --yes /a /mirror", "dump /a " .. file .. ".jsonl", "load " .. file .. ".jsonl /loaded" }) do
      assert(desk:run(line))
    end
    for _, root in ipairs({ "/copy", "/mirror", "/loaded" }) do
      assert.is_true(c:get(root .. "/one") == BIG and c:get(root .. "/two") == BIG)
      assert.equal("", (desk:run("diff /a " .. root)))
    end
    local _, message, code = desks.new(nil, assert(server:client())):run("load " .. file .. ".jsonl /refused")
    assert.equal("LIMIT", code)
    assert.matches("--request-max", message, 1, true)
  end))

  it("can be lower than a batch of writes", served(function(server)
    local c = assert(server:client({ request_max = "2K" }))
    for i = 1, 300 do
      assert(c:create("/a/node-" .. i, ("x"):rep(100), { parents = true }))
    end
    local desk = desks.new(nil, c)
    assert.equal("301 created\n", (desk:run("cp /a /b")))
    assert(c:delete("/b", { recursive = true }))
  end))

  it("raises the limits of replies and of unsent bytes with it #heavy", function()
    local c = assert(zk.connect("127.0.0.1:1", { wait = false, request_max = "100M" }))
    assert.equal("NOTCONNECTED", select(3, c:set("/a", ("x"):rep(65 * 2 ^ 20), { timeout = 0.01 })))
    c:close(0)
  end)

  it("comes from the flag, the environment and rc.lua, in this order #once", function()
    assert(uv.fs_mkdir(folder .. "/zklua", 448))
    files.write(folder .. "/zklua/rc.lua", 'request_max = "2M"\n')
    local function refusal(variable, ...)
      local argv = { program.zklua(), "-s", "memory:", ... }
      for _, word in ipairs({ "create", "/a", "@" .. files.write(folder .. "/big", BIG) }) do
        argv[#argv + 1] = word
      end
      return program.run(argv, { env = { XDG_CONFIG_HOME = folder, ZKLUA_REQUEST_MAX = variable } }).stderr
    end
    assert.matches("is limited to 2097152", refusal(false))
    assert.matches("is limited to 3145728", refusal("3M"))
    assert.equal("", refusal("3M", "--request-max", "8M"))
    assert.matches("ZKLUA_REQUEST_MAX must be a size", refusal("lots"))
    assert.matches("%-%-request%-max must be a size", refusal(false, "--request-max", "lots"))
  end)

  it("is suspected when a server closes the connection on a large request #once", function()
    local server = zkserver.shared()
    local c = assert(zk.connect(server.connect_string, { request_max = "8M" }))
    local _, message, code = c:create("/too-large", BIG)
    c:close()
    assert.equal("CONNECTIONLOSS", code)
    assert.matches("request_max does not exceed the servers' jute%.maxbuffer", message)
  end)
end)
