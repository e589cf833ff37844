-- More requests of one worker wait for a lock than it may have contenders.
local patience = require("support.patience")
local workers = require("interop.resty.workers")
local zk = require("zklua")
local zkserver = require("support.zkserver")

local LOCATIONS = {
  order = [[
    local ENDS = {
      raise = function() error("out of stock") end,
      exit = function() ngx.exit(403) end,
      hang = function() ngx.log(ngx.NOTICE, "is holding") ngx.sleep(3600) end,
    }
    ngx.log(ngx.NOTICE, "has arrived")
    local lock = zk.client():lock("/stock")
    if ngx.var.arg_by == "keep" then
      assert(lock:acquire(3600))
    else
      assert(lock:with(3600, ENDS[ngx.var.arg_by] or function() end))
    end
    ngx.print("sold")
  ]],
  queues = [[ngx.print(next(zk.client().connection.wait_queues) or "none")]],
}

describe("many requests for one lock #once", function()
  local zookeeper, server, c

  -- Sends orders, and returns when nginx has started them all.
  local function send(count, by)
    local function arrived() return select(2, server:log():gsub("has arrived", "")) end
    local requests, wanted = {}, arrived() + count
    for i = 1, count do
      requests[i] = server:request("/order?by=" .. (by or "return"))
    end
    patience.eventually(zk, function() return server:get("/queues") and arrived() == wanted end)
    return requests
  end

  before_each(function()
    zookeeper = zkserver.start()
    c = assert(zk.connect(zookeeper.connect_string, { timeout = 30, session_timeout = 40 }))
    server = workers({ workers = 1, locations = LOCATIONS,
      start = ('servers = "%s", timeout = 30, session_timeout = 40'):format(zookeeper.connect_string),
      http = "lua_check_client_abort on; error_page 403 500 /queues;" })
  end)

  after_each(function()
    server:stop()
    c:close()
    zookeeper:stop()
  end)

  it("have 32 contenders, and pass the lock on however they end", function()
    local held = assert(c:lock("/stock"):acquire())
    local aborted, ending = send(40), {}
    for _, by in ipairs({ "raise", "exit", "keep", "hang" }) do
      ending[by] = send(1, by)[1]
    end
    local last = send(40)
    for _, request in ipairs(aborted) do
      request:hang_up()
    end
    patience.eventually(zk, function()
      return server:get("/queues") and select(2, server:log():gsub("prematurely closed", "")) >= #aborted
        and #assert(c:children("/stock")) == 33
    end)
    held:release()
    assert.same({ 500, 403, 200 }, { select(2, ending.raise:finish()), select(2, ending.exit:finish()),
      (select(2, ending.keep:finish())) })
    server:logs("is holding")
    ending.hang:hang_up()
    for _, request in ipairs(last) do
      assert.equal("sold", (request:finish()))
    end
    patience.eventually(zk, function()
      return server:get("/queues") == "none" and #(c:children("/stock") or {}) == 0
    end)
  end)
end)
