-- The OpenResty guide's `with_lock`, which lets one request of each worker contend for a lock.
local check = dofile("tools/check_docs.lua")
local patience = require("support.patience")
local workers = require("interop.resty.workers")
local zk = require("zklua")
local zkserver = require("support.zkserver")

local LOCATIONS = {
  order = [[
    local ENDS = {
      raise = function() error("out of stock") end,
      exit = function() ngx.exit(403) end,
      exec = function() ngx.exec("/memory") end,
      hang = function() ngx.log(ngx.NOTICE, "is holding") ngx.sleep(3600) end,
    }
    ngx.log(ngx.NOTICE, "has arrived")
    local wait = tonumber(ngx.var.arg_wait) or math.huge
    local ok, result, code, last = with_lock("/stock", wait, ENDS[ngx.var.arg_by] or function()
      return "so", nil, "ld"
    end)
    ngx.print(ok and result .. last or code)
  ]],
  contenders = [[
    local c, counts, total, most = zk.client(), {}, 0, 0
    for _, name in ipairs(assert(c:children("/stock"))) do
      local owner = assert(c:exists("/stock/" .. name)).ephemeral_owner
      counts[owner] = (counts[owner] or 0) + 1
      total, most = total + 1, math.max(most, counts[owner])
    end
    ngx.print(total, " nodes, ", most, " per session")
  ]],
  memory = [[
    local _, semaphores = debug.getupvalue(with_lock, 1)
    collectgarbage()
    collectgarbage()
    ngx.print(next(semaphores) or "empty")
  ]],
}

describe("the OpenResty guide's with_lock #once", function()
  local example = check.read_file("docs/developing/openresty.md"):match("```nginx\n(init_by_lua_block.-)```")
  local zookeeper, server, c

  local function wait_for_nodes(count)
    patience.eventually(zk, function()
      server:get("/memory")
      return #assert(c:children("/stock")) == count
    end)
  end

  -- Sends orders, and returns when nginx has started them all.
  local function send(count)
    local function arrived() return select(2, server:log():gsub("has arrived", "")) end
    local requests, wanted = {}, arrived() + count
    for i = 1, count do
      requests[i] = server:request("/order")
    end
    patience.eventually(zk, function() return server:get("/memory") and arrived() == wanted end)
    return requests
  end

  local function assert_sold(requests)
    for _, request in ipairs(requests) do
      assert.equal("sold", (request:finish()))
    end
  end

  before_each(function()
    zookeeper = zkserver.start()
    c = assert(zk.connect(zookeeper.connect_string, { timeout = 30, session_timeout = 40 }))
    server = workers({ workers = 1, locations = LOCATIONS,
      start = ('servers = "%s", timeout = 30, session_timeout = 40'):format(zookeeper.connect_string),
      http = example .. "lua_check_client_abort on; error_page 403 500 /memory;" })
  end)

  after_each(function()
    server:stop()
    c:close()
    zookeeper:stop()
  end)

  it("has one contender in each worker, also during a reload, and serves all requests", function()
    local held = assert(c:lock("/stock"):acquire())
    local old = send(20)
    wait_for_nodes(2)
    server:reload()
    local new = send(20)
    wait_for_nodes(3)
    assert.equal("3 nodes, 1 per session", (server:get("/contenders")))
    held:release()
    assert_sold(old)
    assert_sold(new)
  end)

  it("returns BUSY from either timeout, and keeps its one permit", function()
    local held = assert(c:lock("/stock"):acquire())
    local first = server:request("/order?wait=0.2")
    server:logs("has arrived")
    local waiting = send(5)
    assert.equal("BUSY", (first:finish()))
    assert.equal("BUSY", (server:get("/order?wait=0.01")))
    wait_for_nodes(2)
    assert.equal("2 nodes, 1 per session", (server:get("/contenders")))
    held:release()
    assert_sold(waiting)
  end)

  it("returns the permit however a request ends, and forgets an unused path", function()
    local held = assert(c:lock("/stock"):acquire())
    -- All are queued at once, since the garbage collector would replace an unused semaphore without a permit.
    local at_lock = send(1)[1]
    wait_for_nodes(2)
    local at_semaphore, ending = send(1)[1], {}
    for _, by in ipairs({ "raise", "exit", "exec", "hang" }) do
      ending[by] = server:request("/order?by=" .. by)
      server:logs("has arrived[^\n]*by=" .. by)
    end
    local last = send(2)
    at_semaphore:hang_up()
    at_lock:hang_up()
    server:logs("prematurely closed.*prematurely closed")
    held:release()
    assert.same({ 500, 403, 200 }, { select(2, ending.raise:finish()), select(2, ending.exit:finish()),
      (select(2, ending.exec:finish())) })
    server:logs("is holding")
    ending.hang:hang_up()
    assert_sold(last)
    patience.eventually(zk, function() return server:get("/memory") == "empty" end)
  end)
end)
