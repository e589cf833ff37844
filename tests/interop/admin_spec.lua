--- Apache's AdminServer and ours after the same work: which members their answers have, and of what kind.
local apache = require("support.apache")
local json = require("zklua.base.json")
local visitor = require("support.visitor")
local zkserver = require("support.zkserver")

-- What only one of them tells: the table of docs/reference/http-api.md.
local APACHE_ALONE = {
  environment = { ["java.class.path"] = true, ["java.compiler"] = true, ["java.home"] = true,
    ["java.io.tmpdir"] = true, ["java.library.path"] = true, ["java.vendor"] = true, ["java.version"] = true,
    ["os.memory.free"] = true, ["os.memory.max"] = true, ["os.memory.total"] = true },
  server_stats = { ["server_stats.fsync_threshold_exceed_count"] = true,
    ["server_stats.non_mtlslocal_conn_count"] = true, ["server_stats.non_mtlsremote_conn_count"] = true,
    ["server_stats.provider_null"] = true },
}
APACHE_ALONE.stats = APACHE_ALONE.server_stats
local OURS_ALONE = {
  configuration = { data_dir_size = true, data_log_size = true, secure_client_port = true },
  monitor = { memory_bytes = true, slow_requests = true, recent_max_loop_turn_ms = true, recent_fsync_ms = true,
    disk_log_pending_ms = true, disk_background_pending_ms = true, memory_limited_bytes = true },
}
local APACHE_COMMANDS = { initial_configuration = true, observer_connection_stat_reset = true, observers = true,
  restore = true, set_trace_mask = true, snapshot = true, system_properties = true }

describe("the AdminServer", function()
  local zk, servers, clients

  local function start(server)
    local port = apache.unused_port()
    local started = server.start({ http = true, config = { ["admin.enableServer"] = "true",
      ["admin.serverPort"] = port, ["admin.serverAddress"] = "127.0.0.1" } })
    local c = assert(zk.connect(started.connect_string))
    c:create("/app", "x")
    c:create("/app/one", "x", { ephemeral = true })
    c:get("/app", { watch = function() end })
    c:get("/app/one", { watch = function() end })
    for i = 1, 130 do -- a digest is kept of each 128th
      c:set("/app", tostring(i))
    end
    c:get("/app", { watch = function() end })
    servers[#servers + 1], clients[#clients + 1] = started, c
    return visitor.at(port)
  end

  local theirs, ours
  setup(function()
    zk, servers, clients = require("zklua"), {}, {}
    theirs, ours = start(apache), start(zkserver)
  end)

  teardown(function()
    for i, server in ipairs(servers) do
      clients[i]:close()
      server:stop()
    end
  end)

  -- Each member by its way from the root, and what kind it is. Names that are sessions or times are one.
  local function shape(value, way, found)
    if type(value) ~= "table" then
      found[way] = type(value)
    elseif #value > 0 then
      shape(value[1], way .. "[]", found)
    else
      for key, member in pairs(value) do
        local name = key:match("^%d+$") and "NUMBER" or key
        shape(member, way == "" and name or way .. "." .. name, found)
      end
    end
    return found
  end

  local function ask(who, name)
    return assert(json.decode(who:get("/commands/" .. name).body))
  end

  local function names(who)
    local list = {}
    for name in who:get("/commands").body:gmatch("/commands/([%w_]+)") do
      list[name] = true
    end
    return list
  end

  it("has these commands", function()
    local all, mine = names(theirs), names(ours)
    for name in pairs(all) do
      assert.equal(not APACHE_COMMANDS[name], mine[name] or false, name)
      mine[name] = nil
    end
    assert.same({}, mine)
  end)

  for _, name in ipairs({ "configuration", "connections", "dirs", "dump", "environment", "get_trace_mask", "hash",
    "is_read_only", "last_snapshot", "leader", "monitor", "ruok", "server_stats", "stats", "voting_view",
    "watch_summary", "watches", "watches_by_path", "zabstate", "nosuch" }) do
    it("has the same members for " .. name, function()
      local want, have = shape(ask(theirs, name), "", {}), shape(ask(ours, name), "", {})
      for way, kind in pairs(want) do
        if have[way] or name ~= "monitor" and not (APACHE_ALONE[name] or {})[way] then
          assert.equal(kind, have[way], way)
        end
        have[way] = nil
      end
      for way in pairs(have) do -- of more of its times ours tells how they are spread
        have[way] = not way:find("^p%d+_") or nil
      end
      assert.same(OURS_ALONE[name] or {}, have)
    end)
  end

  it("tells the same of the same", function()
    for _, name in ipairs({ "watch_summary", "is_read_only", "ruok", "leader", "voting_view", "zabstate", "nosuch" }) do
      assert.same(ask(theirs, name), ask(ours, name))
    end
    local function paths(who)
      local _, list = next(ask(who, "dump").session_id_to_ephemeral_paths)
      return list
    end
    assert.same({ "/app/one" }, paths(theirs))
    assert.same(paths(theirs), paths(ours))
    assert.same(ask(theirs, "hash").digests[1].zxid, ask(ours, "hash").digests[1].zxid)
  end)
end)
