-- Follows docs/operating/production.md with real servers: its zoo.cfg, its alerts, and its recovery of a lost quorum.
local apache = require("support.apache")
local check = dofile("tools/check_docs.lua")
local files = require("support.file")
local machines = require("support.machines")
local patience = require("support.patience")
local program = require("support.program")
local visitor = require("support.visitor")
local zk = require("zklua")

local PAGE = check.read_file("docs/operating/production.md")
local ALERTS = assert(PAGE:match("\n## What to alert on\n(.-)\n## "))

--- Returns the code blocks of a page by the last word of their fence.
---@param text string
---@return table<string, string>
local function blocks_of(text)
  local blocks = {}
  for _, block in ipairs(check.fences(text)) do
    blocks[block.fence:match("(%S*)$")] = block.code
  end
  return blocks
end

--- Returns the metrics that the page names in `text`, followed by those of the included alert rules.
---@param text string
---@return string[]
local function alerted_metrics(text)
  local names = {}
  for name in text:gmatch("`(%l+_[%l_]+)`") do
    names[#names + 1] = name
  end
  -- Commands print the metrics of the last group, `work`: package/metrics/files_spec.lua checks those.
  for expression in files.read("docs/metrics/alerts.yml"):match("^(.*)%- name: work\n"):gmatch("\n +expr: ([^\n]+)") do
    for name in expression:gsub('"[^"]*"', ""):gsub("[%l_]+[(=]", ""):gmatch("%l+_[%l_]+") do
      names[#names + 1] = name
    end
  end
  return names
end

describe("the production page #once", function()
  describe("has a zoo.cfg", function()
    local page, backup = blocks_of(PAGE), blocks_of(check.read_file("docs/operating/backup.md"))
    local all, metrics_ports

    -- Sets up a host with an empty disk. The test's servers listen on loopback only.
    local function install(i, config)
      local machine = all[i]
      machine:clear()
      machine:configure(machine:lead((config:gsub("httpPort=7000", "httpPort=" .. metrics_ports[i])))
        .. "clientPortAddress=127.0.0.1\nmetricsProvider.httpHost=127.0.0.1\n")
      machine:type(("mkdir -p /usr/local/bin\nln -sf %s /usr/local/bin/zklua\necho %d > /var/lib/zookeeper/myid")
        :format(program.zklua(), i))
    end

    local function client(machine, command)
      return machine:type(("zklua -s %s %s"):format(machine.name, command))
    end

    before_each(function()
      all, metrics_ports = machines.new(3), apache.unused_ports(3)
      for i, machine in ipairs(all) do
        install(i, page["zoo.cfg"])
        machine:type(page.myid:gsub("echo 1", "echo " .. i) .. backup.start)
      end
      all:wait(3)
    end)

    after_each(function()
      all:finish()
    end)

    it("that the server, status, top and doctor accept without a complaint", function()
      for _, machine in ipairs(all) do
        machine.server:says("serving at", "stderr")
        -- Notes and warnings about settings come before the line "starting as server".
        assert.matches("^%S+ info  admin HTTP server listening at %S+\n%S+ info  starting as server",
          machine.server.stderr)
      end
      -- The skipped checks judge the machine that runs this test.
      for command, expected in pairs({ status = " leader ", ["top -n 1"] = "^3 of 3 servers serving",
        ["doctor -v --skip space,latency,sync"] = "\nok +the required four%-letter commands are enabled" }) do
        patience.despite_pauses(function()
          local result = all:run("zklua -s zk1,zk2,zk3 " .. command)
          assert.same({ 0, "" }, { result.code, result.stderr }, result.stdout)
          assert.matches(expected, result.stdout)
        end)
      end
    end)

    it("with which the leader or a client exports each metric to alert on", function()
      local leader = all:wait(3)
      local c = assert(zk.connect(leader.connect_string))
      local exported = visitor.at(metrics_ports[tonumber(leader.name:match("%d"))]):get("/metrics").body
        .. zk.prometheus()
      c:close()
      local names = alerted_metrics(ALERTS)
      assert.is_true(#names > 10)
      for _, name in ipairs(names) do
        assert.matches("\n" .. name .. "[ {]", exported)
      end
    end)

    describe("whose ensemble, after losing two of three members,", function()
      -- Leaves zk1 without the last acknowledged write, destroys the others, and runs the page's commands on zk1.
      local function lose_quorum()
        client(all[1], "create /kept value")
        all[1]:stop()
        assert(apache.wait_for(60, function() return all:run("zklua -s zk2,zk3 ensure /lost").code == 0 end))
        for i = 2, 3 do
          all[i]:stop("sigkill")
          install(i, page["zoo.cfg"])
        end
        all[1]:type(backup.start)
        all[1].server:says("no leader yet", "stderr")
        assert.matches("zxid 0x%x+", all[1]:type(page.survey))
        all[1]:type(page.rescue)
      end

      local function has_the_survivors_data(count)
        client(all:wait(count), "create /new")
        for i = 1, count do
          client(all[i], "sync /")
          assert.equal("kept\nnew\nzookeeper\n", client(all[i], "ls /"))
          assert.equal("value\n", client(all[i], "get /kept"))
        end
      end

      it("is rebuilt on replacement hosts", function()
        lose_quorum()
        for i, machine in ipairs(all) do
          machine:type(i == 1 and backup.restore or (backup.restore:gsub("^mv [^\n]*", "")))
        end
        for _, machine in ipairs(all) do
          machine:type(backup.start)
        end
        has_the_survivors_data(3)
      end)

      it("is rebuilt on the survivor alone", function()
        lose_quorum()
        all[1]:type(backup.restore .. "sed -i '/^server.[23]=/d' /etc/zookeeper/zoo.cfg\n"
          .. "echo standaloneEnabled=false >> /etc/zookeeper/zoo.cfg\n" .. backup.start)
        has_the_survivors_data(1)
      end)
    end)
  end)
end)
