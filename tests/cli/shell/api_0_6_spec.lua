-- What ZKLUA_API=0.6 and lower restore, and that 0.7 does not.
local commands = require "support.commands"
local zk = require "zklua"
local zkserver = require "support.zkserver"

for _, api in ipairs({ "0.3", "0.6", "0.7" }) do
  local is_old = api ~= "0.7"

  describe("with ZKLUA_API=" .. api .. " #once" .. (api ~= "0.3" and "" or " #heavy"), function()
    local c, cli

    before_each(function()
      local address = zkserver.shared().connect_string .. zkserver.fresh_path("api")
      c, cli = assert(zk.connect(address)), commands.new(address)
      assert(c:ensure("/"))
    end)

    after_each(function()
      c:close()
      cli:close()
    end)

    local function run(text, stdin)
      local line = { api = api, stdin = stdin }
      for word in text:gmatch("%S+") do
        line[#line + 1] = word
      end
      return cli:run(line)
    end

    it("`queue put PATH -- -` adds " .. (is_old and "standard input" or "a dash") .. ", and other words themselves",
      function()
        for word, item in pairs({ ["-"] = is_old and "input" or "-", word = "word" }) do
          local result = run("queue put /q -- " .. word, "input")
          assert.equal(0, result.code, result.stderr)
          assert.equal(item, (c:get(result.stdout:match("%S+"))))
        end
      end)

    it("`queues` " .. (is_old and "omits" or "shows") .. " an empty queue with an idle worker #heavy", function()
      assert(c:create("/app/q-claims/_c_a-worker", "ann", { parents = true, ephemeral = true }))
      assert(c:create("/app/q"))
      for _, line in ipairs({ "queues -l /app/q", "queues --json /app/q", "queues -l /app", "queues --json" }) do
        local result = run(line)
        assert.same({ 0, is_old }, { result.code, result.stdout == "" }, line)
      end
      assert(c:create("/app/q/qn-", "x", { sequential = true }))
      assert.matches('"ready":1', run("queues --json /app/q").stdout)
      assert.equal(is_old, not run("queues -l /app/q").stdout:find("idle"))
    end)

    it("`queue take` " .. (is_old and "fails at" or "skips") .. " an unreadable item", function()
      for i, command in ipairs({ "", " -- cat" }) do
        local made = assert(c:queue("/q" .. i):put_all({ "first\n", "unreadable\n", "last\n" }))
        assert(c:set_acl(made[2], zk.acl.world("a")))
        local result = run("queue take -a -n /q" .. i .. command)
        assert.same(is_old and { 1, "first\n" } or { 0, "first\nlast\n" }, { result.code, result.stdout })
        assert.matches("NOAUTH: cannot read item", result.stderr)
      end
    end)

    it("sim.run " .. (is_old and "raises" or "returns") .. " an error of `check`", function()
      local result = cli:run({ api = api, "-e", [[
        local function try(check)
          return pcall(require("zklua.sim").run, { main = function() end, check = check })
        end
        print(try(function() error("wrong") end))
        print(try(function() return false, "rejected" end))]] })
      assert.matches(is_old and "^false\t[^\n]*wrong" or "^true\tnil\tseed 1: check: [^\n]*wrong", result.stdout)
      assert.matches(("\ntrue\t%s\tseed 1: rejected\t"):format(is_old and "false" or "nil"), result.stdout)
    end)
  end)
end
