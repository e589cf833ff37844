-- The search cluster of scripts/: nodes, masters and a front that are killed, stopped and continued.
local apache = require("support.apache")
local program = require("support.program")
local stages = require("support.stage")
local uv = require("luv")

describe("scripts/search/", function()
  local stage = stages.for_each(before_each, after_each)

  local function start(name, ...)
    local address = "127.0.0.1:" .. apache.unused_port()
    return stage:start("search/" .. name, address, ...), address
  end

  it("does not answer on an open connection after the master's term", function()
    local master, address = start("master")
    master:says("master\n")
    local socket, answer, is_connected = uv.new_tcp(), nil, false
    finally(function() socket:close() end)
    socket:connect("127.0.0.1", tonumber(address:match("%d+$")), function() is_connected = true end)
    assert(program.turn_until(function() return is_connected end))
    stage:zklua("rm", "/search/master")
    master:says("no longer the master\n")
    socket:write("GET /word HTTP/1.0\r\n\r\n")
    socket:read_start(function(_, text) answer = answer or text or "" end)
    program.turn_until(function() return answer end)
    assert.equal("", answer)
  end)

  it("indexes again after losing the lock", function()
    local pipe = os.tmpname() -- the node blocks on it, with the lock held
    finally(function() os.remove(pipe) end)
    os.remove(pipe)
    assert.equal(0, program.run({ "mkfifo", pipe }).code)
    local node = start("node", pipe)
    node:says("indexing\n")
    stage:zklua("deleteall", "/search/indexing")
    assert(io.open(pipe, "w")):close()
    assert.equal("indexing", node:says("indexing\n(%a+)\n"))
  end)

  it("goes on answering whoever dies", function()
    local master, first = start("master")
    master:says("master\n")
    local stand_by, second = start("master")
    local node = start("node", "scripts/lock.lua")
    start("node", "scripts/queue.lua", "scripts/lock.lua"):says("serving")
    node:says("serving")

    local front = stage:start("search/front", "Scripts", "nowhere")
    front:says("Scripts, from " .. first .. ": 2 files, 2 of 2 nodes\n +%d+ times in scripts/lock.lua\n")
    front:says("nowhere, from " .. first .. ": 0 files, 2 of 2 nodes\n")
    master:kill("sigkill")
    stand_by:says("standing by\nmaster\n")
    front:says("Scripts, from " .. second .. ": 2 files, 2 of 2 nodes\n")

    stage:zklua("create", "/search/nodes/nobody:1", "serving")
    front:says("2 of 3 nodes\n")
    node:kill("sigstop")
    front:says("Scripts, from " .. second .. ": 2 files, 1 of 2 nodes\n")
    node:kill("sigcont")
    front:says("1 of 2.*2 of 3 nodes\n")

    stage:zklua("set", "/search/documents", "new")
    node:says("serving\nindexing\nserving\n")
  end)
end)
