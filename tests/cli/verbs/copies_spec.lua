local copying = require "zklua.cli.trees.copying"
local desks = require "support.shell"
local trees = require "zklua.cli.trees.tree"
local zk = require "zklua"

local FILE = os.tmpname()

local function read()
  local file = assert(io.open(FILE, "rb"))
  local text = file:read("*a")
  file:close()
  return text
end

local function write(text)
  local file = assert(io.open(FILE, "wb"))
  file:write(text)
  file:close()
end

describe("verbs that copy", function()
  local desk, client

  before_each(function()
    os.remove(FILE)
    desk = desks.new()
    client = desk.client
    client:add_auth("digest", "u:password")
    local owner = zk.acl.digest("u", "password")
    client:create("/app", "top")
    client:create("/app/a", zk.null)
    client:create("/app/a-1", "x\255")
    client:create("/app/a/b", 'say "yes"\n')
    client:create("/app/e", "gone soon", { ephemeral = true })
    client:create("/app/mine", "", { acl = { owner, { perms = "r", scheme = "world", id = "anyone" } } })
  end)

  teardown(function()
    os.remove(FILE)
  end)

  it("copy what lies below a node that lets nobody make any", function()
    client:create("/closed", "")
    client:create("/closed/in", "x")
    client:set_acl("/closed", { perms = "r", scheme = "world", id = "anyone" })
    assert.equal("2 created\n", (desk:run("cp /closed /copy")))
    assert.equal("x", (client:get("/copy/in")))
    assert.same(client:get_acl("/closed"), (client:get_acl("/copy")))
  end)

  it("dump and load all but ephemerals", function()
    assert.equal("6 created; 1 ephemeral skipped\n", (desk:run("dump /app " .. FILE)))
    assert.equal(([[
{"format":1,"path":"/app","zklua":"dump"}
{"data":"top","path":"/","version":0}
{"data":null,"path":"/a","version":0}
{"data":"say \"yes\"\n","path":"/a/b","version":0}
{"data_base64":"eP8=","path":"/a-1","version":0}
{"data":"gone soon","ephemeral_owner":"%s","path":"/e","version":0}
{"acl":[{"id":"%s","perms":"cdrwa","scheme":"digest"},{"id":"anyone","perms":"r","scheme":"world"}],]]
      .. [["data":"","path":"/mine","version":0}
{"end":true,"nodes":6}
]]):format(client:session().id, zk.acl.digest("u", "password").id), read())
    assert.equal("5 created; 1 ephemeral skipped\n", (desk:run("load " .. FILE .. " /new/copy")))
    assert.equal("", (desk:run("diff /app /new/copy")))
    assert.is_true(select(2, client:get("/new/copy/a")).null)
    assert.same(client:get_acl("/app/mine"), (client:get_acl("/new/copy/mine")))
    assert.is_false((client:exists("/new/copy/e")))
    assert.equal("", (desk:run("diff @" .. FILE .. " /new/copy")))
  end)

  it("replace the data of a root only with --overwrite", function()
    local other = zk.server()
    finally(function() other:close() end)
    local there = assert(other:client())
    assert(there:set("/", "precious"))
    desk:run("cp /app " .. other.connect_string .. "/")
    assert.equal("precious", (there:get("/")))
    assert(desk:run("cp --overwrite /app " .. other.connect_string .. "/"))
    assert.equal("top", (there:get("/")))
  end)

  it("copy to other servers and to standard output", function()
    local other = zk.server()
    local place = other.connect_string .. "/copy"
    assert(desk:run("cp /app " .. place))
    assert.equal("top", (other:client():get("/copy")))
    assert.equal("", (desk:run("diff " .. place .. " /app")))
    local out = desk:run("dump /app/a")
    assert.equal(out, (desk:run("cp " .. place .. "/a @-"):gsub('"/copy/a"', '"/app/a"')))
  end)

  it("take a whole server to another one, and its root's data", function()
    client:set("/", "root")
    assert(desk:run("dump / " .. FILE))
    local other = desks.new({ connect = {} })
    assert(other:run("load " .. FILE))
    assert.equal("root", (other.client:get("/")))
    assert.equal("top", (other.client:get("/app")))
    assert.equal("", (other:run("diff --no-acl @" .. FILE .. " /")))
    assert.equal("NODEEXISTS", select(3, other:run("load " .. FILE)))
    assert.equal("nothing to do; 1 ephemeral skipped\n", (other:run("load -o -A " .. FILE .. " /")))
  end)

  it("write over something only when told, and change only what differs", function()
    assert(desk:run("cp /app /b"))
    client:set("/b/a-1", "other")
    client:create("/b/extra")
    client:create("/b/extra/below")
    local kept = select(2, client:get("/b")).mzxid
    assert.equal("NODEEXISTS", select(3, desk:run("cp /app /b")))
    assert.same({ nil, "confirmation required: use --yes to copy /app to /b: 1 changed", "USAGE", "" },
      { desk:run("cp -o /app /b") })
    assert(desk:run("mirror --dry-run /app /b"))
    assert.equal("would copy /app to /b: 1 changed, 2 deleted\n", desk.said)
    assert.same({ nil, "3 nodes differ", "DIFFERENT", "! /a-1\n  < x\255\n  > other\n> /extra\n> /extra/below\n" },
      { desk:run("diff /app /b") })
    assert.equal("1 changed; 1 ephemeral skipped\n", (desk:run("cp --yes -o /app /b")))
    assert.is_truthy(client:exists("/b/extra/below"))
    assert.equal("2 deleted; 1 ephemeral skipped\n", (desk:run("mirror --yes /app /b")))
    assert.is_false((client:exists("/b/extra")))
    assert.equal(kept, select(2, client:get("/b")).mzxid)
  end)

  it("do not widen the ACL of an empty destination without --overwrite and a confirmation", function()
    assert(desk:run("dump /app " .. FILE) and client:create("/private", "", { acl = "creator" }))
    local private = client:get_acl("/private")
    for _, line in ipairs({ "cp --yes /app", "cp --dry-run /app", "cp /app/mine", "load --yes " .. FILE,
      "mirror --yes /app" }) do
      assert.matches("^NODEEXISTS: the copy would widen the ACL of /private; use .*%-%-overwrite.*ZKLUA_ACL",
        (select(2, desk:run(line .. " /private"))))
    end
    assert.matches("use --yes to widen the ACL of /private", select(2, desk:run("cp -o /app /private")), 1, true)
    local acl, stat = client:get_acl("/private")
    assert.same({ private, 0 }, { acl, stat.cversion })
    assert(desk:run("cp --no-acl /app/a /private"))
    assert.same(private, (client:get_acl("/private")))
    assert(client:create("/other", "", { acl = "creator" }) and desk:run("cp -o --yes /app /other"))
    assert.same(client:get_acl("/app"), (client:get_acl("/other")))
  end)

  it("narrow the ACL of an empty destination, and name a deeper one that they would widen", function()
    assert(client:ensure("/open") and desk:run("cp /app/mine /open"))
    assert.same(client:get_acl("/app/mine"), (client:get_acl("/open")))
    assert(desk:run("cp /app /b") and client:set_acl("/b/a/b", "creator"))
    assert.matches("1 changed; this widens ACLs, starting with that of /b/a/b$",
      (select(2, desk:run("mirror /app /b"))))
  end)

  it("leave out what may not be read, when told", function()
    assert(client:create("/app/a/closed/below", "", { parents = true }))
    assert(client:set_acl("/app/a/closed", { { perms = "a", scheme = "world", id = "anyone" } }))
    local _, message, code = desk:run("dump /app " .. FILE)
    assert.same({ "NOAUTH: no permission to read /app/a/closed", "NOAUTH" }, { message, code })
    for _, line in ipairs({ "dump -u /app " .. FILE, "cp --skip-unreadable /app /b" }) do
      local _, problem, why, out = desk:run(line)
      assert.same({ "NOAUTH: 1 node was skipped: no read permission", "NOAUTH" }, { problem, why }, line)
      assert.truthy(out:find("created; 1 ephemeral skipped\n", 1, true), out)
      assert.equal("NOAUTH: skipped /app/a/closed: no permission to read it\n", desk.said)
    end
    assert.equal("", (desk:run("diff @" .. FILE .. " /b")))
    client:set_acl("/app", { { perms = "a", scheme = "world", id = "anyone" } })
    assert.equal("NOAUTH: no permission to read /app", (select(2, desk:run("dump -u /app"))))
  end)

  it("neither compare nor change what may not be read on one side, when told", function()
    local closed = { { perms = "a", scheme = "world", id = "anyone" } }
    assert(desk:run("cp /app /b"))
    for _, path in ipairs({ "/app/a/closed/x", "/b/a/closed/y", "/b/a-1/secret/z", "/b/extra/secret", "/b/old/x" }) do
      assert(client:create(path, "", { parents = true }))
    end
    for _, path in ipairs({ "/app/a/closed", "/b/a-1/secret", "/b/extra/secret" }) do
      assert(client:set_acl(path, closed))
    end
    for _, line in ipairs({ "diff /app /b", "mirror --yes /app /b" }) do
      assert.equal("NOAUTH", select(3, desk:run(line)), line)
    end
    assert.same({ nil, "3 nodes differ", "DIFFERENT", "> /extra\n> /old\n> /old/x\n" },
      { desk:run("diff -u /app /b") })
    assert.equal([[
NOAUTH: skipped /app/a/closed: no permission to read it
NOAUTH: skipped /b/a-1/secret: no permission to read it
NOAUTH: skipped /b/extra/secret: no permission to read it
]], desk.said)
    assert.same({ nil, "NOAUTH: 3 nodes were skipped: no read permission", "NOAUTH",
      "2 deleted; 1 ephemeral skipped\n" }, { desk:run("mirror --yes -u /app /b") })
    assert.same({ "a", "a-1", "extra", "mine" }, (client:children("/b")))
    assert.is_truthy(client:exists("/b/a/closed/y"))
    client:delete("/b/extra", { recursive = true })
    assert.same({ nil, "NOAUTH: 2 nodes were skipped: no read permission", "NOAUTH", "" },
      { desk:run("diff --skip-unreadable /app /b") })
  end)

  it("say what was done before they were refused", function()
    local only_read = { { perms = "r", scheme = "world", id = "anyone" } }
    client:create("/closed", "", { acl = only_read })
    local _, refusal = desk:run("cp /app /closed/x")
    assert.truthy(refusal:find("^NOAUTH: permission denied for /closed/x .*; nothing was written$"), refusal)
    client:create("/app/z", "last")
    for i, options in ipairs({ "", "--no-acl" }) do
      local place = "/b" .. i
      client:create(place)
      client:create(place .. "/a-1", "other", { acl = only_read })
      local _, message, code = desk:run(("cp --yes -o %s /app %s"):format(options, place))
      assert.equal("NOAUTH", code)
      -- A node that gets another ACL too is written last.
      assert.matches(("; completed before the failure: %d created, 1 changed$"):format(i == 1 and 4 or 2), message)
      assert.same(i == 1 and { "a", "a-1", "mine", "z" } or { "a", "a-1" }, (client:children(place)))
    end
    client:create("/many")
    for i = 1, 4600 do
      client:create("/many/" .. i)
    end
    client:create("/few")
    client:create("/few/1", "other", { acl = only_read })
    local made = select(2,
      desk:run("cp --yes -o -A /many /few")):match("; completed before the failure: ([%d,]+) created$")
    assert.equal(#client:children("/few") - 1, tonumber((made:gsub(",", ""))))
  end)

  it("do not copy a tree into itself, nor make one the same as its own part", function()
    for _, line in ipairs({ "cp /app /app/a/copy", "cp -o /app /app", "cp / /copy", "mirror /app/a /app" }) do
      assert.equal("USAGE", select(3, desk:run(line .. " --yes")), line)
    end
    assert(desk:run("cp /app /app-2"))
  end)

  it("leave ephemerals of others where they are, and what is above them", function()
    assert(client:create("/b"))
    assert(client:create("/b/old"))
    assert(client:create("/b/old/x"))
    assert(client:create("/b/old/live", "", { ephemeral = true }))
    assert(desk:run("mirror --yes /app /b"))
    assert.is_truthy(client:exists("/b/old/live"))
    assert.is_false((client:exists("/b/old/x")))
  end)

  it("let sequential children go on counting", function()
    client:create("/q")
    for _ = 1, 5 do
      client:create("/q/item-", "", { sequential = true })
    end
    client:delete("/q/item-0000000004")
    assert(desk:run("cp /q /r"))
    assert.equal("/r/item-0000000005", (client:create("/r/item-", "", { sequential = true })))
    client:create("/high")
    client:create("/high/item-0000000700")
    assert(desk:run("cp /high /r2"))
    assert.equal("/r2/item-0000000701", (client:create("/r2/item-", "", { sequential = true })))
    client:create("/r3") -- a copy that was interrupted when all nodes were there
    client:create("/r3/item-0000000700")
    assert(desk:run("cp --overwrite --yes /high /r3"))
    assert.equal("/r3/item-0000000701", (client:create("/r3/item-", "", { sequential = true })))
  end)

  it("leave what somebody else has made meanwhile to them", function()
    client:create("/closed", "", { acl = { zk.acl.digest("u", "password") } })
    client:create("/closed/x")
    local sh = desk.shell
    local done = copying.run(sh, trees.of(sh, client, "/closed", "", "then"), trees.of(sh, client, "/new", "", "now"),
      { missing = true, kind = function(path)
        if path == "/" then
          client:create("/new", "theirs")
        end
      end })
    assert.equal(2, done.created)
    assert.same({ "theirs", "world" }, { (client:get("/new")), client:get_acl("/new")[1].scheme })
    assert.is_truthy(client:exists("/new/x"))
  end)

  it("leave closed nodes with their acls when somebody interrupts them", function()
    client:create("/guarded", "", { acl = { zk.acl.digest("u", "password") } })
    client:create("/guarded/x")
    local sh, task = desk.shell, nil
    task = zk.spawn(function()
      return copying.run(sh, trees.of(sh, client, "/guarded", "", "then"), trees.of(sh, client, "/half", "", "now"),
        { missing = true, kind = function()
          task:cancel()
        end })
    end)
    local _, message, code = task:wait()
    assert.equal("CANCELLED", code)
    assert.matches("; completed before the failure: %d created$", message)
    assert.equal("digest", client:get_acl("/half")[1].scheme)
  end)

  it("refuse what is no whole dump, and say what was done", function()
    assert(desk:run("dump /app " .. FILE))
    local whole = read()
    local lines = {}
    for line in whole:gmatch("[^\n]+\n") do
      lines[#lines + 1] = line
    end
    for _, case in ipairs({
      { "", "is not a zklua dump: it is empty" },
      { "\31\139\8\0\n\0", "it is compressed; use `zcat FILE | zklua load %-`" },
      { '{\n  "format": 1,\n  "path": "/app"\n}\n', "it does not begin with the header" },
      { "x\n" .. whole, "is not a zklua dump" },
      { whole:gsub('"format":1', '"format":2'), "has dump format 2" },
      { whole:sub(1, -30), "is truncated.*nothing was written" },
      { whole:gsub('"data":null,', "", 1),
        "line 3: a node has no data field; completed before the failure: 1 created" },
      { whole:gsub('"path":"/a"', '"path":"a"'), "line 3: the path" },
      { whole:gsub('"path":"/a/b"', '"path":"/a"'), "line 4: /a comes after /a" },
      { whole:gsub('"eP8="', '"eP8"'), "line 5: data_base64 is not valid base64" },
      { whole:gsub('"top"', '"top'), "line 2: invalid JSON; nothing was written" },
      { lines[1] .. lines[2] .. lines[#lines], 'off by 5.*set "nodes" in the end mark to 1' },
    }) do
      write(case[1])
      local _, message, code = desk:run("load " .. FILE .. " /new")
      assert.equal("BADDATA", code)
      assert.truthy(message:find(case[2]), message)
      client:delete("/new", { recursive = true, missing_ok = true })
    end
    assert.equal("USAGE", select(3, desk:run("load /none/such /new")))
    write(whole)
    assert(desk:run("load --dry-run " .. FILE .. " /new"))
    assert.is_false((client:exists("/new")))
  end)

  it("do not copy an acl that the server hides", function()
    client:create("/hidden", "", { acl = {
      zk.acl.digest("other", "password"), { perms = "r", scheme = "world", id = "anyone" },
    } })
    local _, message, code = desk:run("cp /hidden /copy")
    assert.equal("NOAUTH", code)
    assert.truthy(message:find("the full ACL of /hidden requires the admin permission", 1, true), message)
    assert(desk:run("cp --no-acl /hidden /copy"))
    assert.equal("", (desk:run("diff -A /hidden /copy")))
  end)

  it("replace a file only with a whole one, and when told", function()
    write("precious")
    assert.equal("USAGE", select(3, desk:run("dump /app " .. FILE)))
    assert.equal("NONODE", select(3, desk:run("dump --yes /none " .. FILE)))
    assert.equal("precious", read())
    assert(desk:run("dump --yes /app " .. FILE))
    assert.truthy(read():find('"nodes":6}\n$'))
  end)

  it("tell a node that is too large, with its size", function()
    write('{"format":1,"path":"/x","zklua":"dump"}\n{"data":"' .. ("x"):rep(1100000)
      .. '","path":"/","version":0}\n{"end":true,"nodes":1}\n')
    local _, message, code = desk:run("load " .. FILE)
    assert.equal("LIMIT", code)
    assert.truthy(message:find("1,?100,?000"), message)
  end)
end)
