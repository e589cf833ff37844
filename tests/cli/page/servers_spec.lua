-- How the servers are, now and in the last hour, and who is connected: what the page's views of them are given.
local desks = require "cli.page.desk"
local json = require "zklua.cli.display.json"
local series = require "zklua.cli.page.series"
local zk = require "zklua"
local zkserver = require "support.zkserver"

describe("servers and sessions #once", function()
  local server, desk

  before_each(function()
    server = zkserver.start({ config = { ["4lw.commands.whitelist"] = "*" } })
    desk = desks.new(assert(zk.connect(server.connect_string)))
  end)

  after_each(function()
    desk:close()
    server:stop()
  end)

  local function work(seconds)
    local deadline = zk.now() + seconds
    while zk.now() < deadline do
      assert(desk.client:exists("/"))
    end
  end

  it("are told as they are now, and as they were", function()
    local plots = series.new(desk.page)
    assert(plots:take())
    work(0.05)
    assert(plots:take())
    desk.page.series = plots
    work(0.05)
    local data = desk:look("servers") -- the first look has rates already
    assert.same({ server.connect_string, "standalone" }, { data.records[1].server, data.records[1].mode })
    assert.is_true(data.records[1].requests > 1)
    local asked = os.time()
    local answer = assert(json.decode(json.encode(plots:answer())))
    local lists = answer.servers[server.connect_string]
    assert.is_true(asked - answer.ends <= 2 * answer.every)
    for _, field in ipairs({ "requests", "read_ms", "write_ms", "ping_ms", "connections", "behind" }) do
      assert.equal(3600 / answer.every, #lists[field])
    end
    assert.is_true(lists.requests[#lists.requests] > 1)
    assert.equal(json.null, json.decode(json.encode(plots:answer())).servers[server.connect_string].requests[1])
  end)

  it("are told while none answers", function()
    desk:look("servers")
    server:stop()
    local data = desk:look("servers", nil, function(look) return look.records[1].problem end)
    assert.equal("down", data.records[1].mode)
  end)

  it("have clients, with what ends with each", function()
    local ann = desk:connect("ann")
    assert(ann:create("/<b>", ""))
    for i = 1, 20 do
      assert(ann:create("/<b>/" .. i, "", { ephemeral = true }))
    end
    local id = ann:session().id
    local function find(data)
      for _, one in ipairs(data.list) do
        if one.session == id and one.held then
          return one
        end
      end
    end
    local data = desk:look("sessions", nil, find)
    assert.same({ 20, 10, "127.0.0.1" }, { find(data).held, #find(data).ephemerals, find(data).address })
    assert.same({ 2, desk.client:session().id }, { data.total, data.own })
    assert.is_nil(find(data).name)
    data = desk:look("sessions", { session = id }, find)
    assert.same({ 1, 20 }, { #data.list, #data.list[1].ephemerals })
    local bob = desk:connect("web-1/4711")
    assert(bob:lock("/locks/x"):acquire())
    id = bob:session().id
    assert.equal("web-1/4711", find(desk:look("sessions", { sort = "who" }, find)).name)
  end)

  it("have among thousands those that somebody looks for", function()
    local clients = {}
    for i = 1, 600 do
      clients[i] = { session = "0x" .. i, address = "10.0.0." .. i, requests = 600 - i, ephemerals = { "/Web/" .. i } }
    end
    desk:look("sessions")
    local kept = desk.last
    kept.load = { look = function() return true end, advice = function() end, list = clients, paths = {}, slow = {} }
    local function find(text)
      local data = assert(require("zklua.cli.page.views.sessions").look(desk.page, { filter = text }, kept))
      assert.same({ 600, true }, { data.total, data.crowd })
      return #data.list, (data.list[1] or {}).session
    end
    assert.same({ 500, "0x1" }, { find() })
    assert.same({ 1, "0x599" }, { find("10.0.0.599") })
    assert.same({ 1, "0x598" }, { find("web/598") })
    assert.equal(0, (find("nobody")))
  end)
end)
