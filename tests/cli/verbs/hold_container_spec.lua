-- --container and --no-container of the commands that run a recipe.
local commands = require "support.commands"
local zk = require "zklua"
local zkserver = require "support.zkserver"

describe("the parents of a command's recipe #once", function()
  local cli, client, server

  setup(function()
    server = zkserver.start({ config = { ["znode.container.checkIntervalMs"] = 50 } })
    cli = commands.new(server.connect_string)
    client = assert(zk.connect(server.connect_string))
  end)

  teardown(function()
    client:close()
    cli:close()
    server:stop()
  end)

  local function run(text)
    local line = {}
    for word in text:gmatch("%S+") do
      line[#line + 1] = word
    end
    return cli:run(line)
  end

  local function succeed(text)
    local result = run(text)
    assert.equal(0, result.code, result.stderr)
  end

  local function is_gone(path)
    local stat, message = client:exists(path)
    assert(stat ~= nil, message)
    return not stat
  end

  -- Returns once the server has completed two searches for empty containers: a semaphore has two levels of them.
  local function await_removal()
    local deadline = zk.now() + 60
    for _ = 1, 3 do
      assert(client:create("/probe", "", { container = true }))
      assert(client:create("/probe/child"))
      assert(client:delete("/probe/child"))
      repeat
        zk.sleep(0.02)
        assert(zk.now() < deadline, "the server does not remove an empty container")
      until is_gone("/probe")
    end
  end

  -- The lines to run, with OPTION and PATH replaced; whether PATH is a container by default; the node to look at.
  for i, case in ipairs({
    { "lock OPTION PATH -- true", true },
    { "lock --dialect kazoo OPTION PATH -- true", false },
    { "semaphore OPTION PATH 2 -- true", true },
    { "semaphore --dialect kazoo OPTION PATH 2 -- true", false },
    { "elect OPTION PATH -- true", true },
    { "elect --dialect kazoo OPTION PATH -- true", false },
    { "member OPTION PATH/one data -- true", true },
    { "once OPTION PATH -- true", true, "/lock" },
    { "queue put OPTION PATH a; queue take OPTION PATH", false },
    { "queue put OPTION PATH a; queue take OPTION PATH -- true", false, "-claims" },
    { "queue put OPTION PATH a; queue take OPTION PATH -- true", false },
  }) do
    local tag = (i == 1 or i == 9) and "" or " #heavy"
    it("follow the options: " .. case[1] .. " (PATH" .. (case[3] or "") .. ")" .. tag, function()
      local expected = { ["--container"] = true, ["--no-container"] = false, [""] = case[2] }
      for option in pairs(expected) do
        for line in case[1]:gmatch("[^;]+") do
          succeed((line:gsub("OPTION", option):gsub("PATH", "/p" .. i .. option)))
        end
      end
      await_removal()
      for option, is_container in pairs(expected) do
        assert.equal(is_container, is_gone("/p" .. i .. option .. (case[3] or "")), option)
      end
    end)
  end

  it("are not created if both options are given", function()
    for _, line in ipairs({ "lock %s -- true", "semaphore %s 1 -- true", "elect %s -- true", "once %s -- true",
      "member %s/a x -- true", "queue put %s x" }) do
      local result = run(line:format("--container --no-container /both"))
      assert.equal(64, result.code)
      assert.matches("--container cannot be used with --no-container", result.stderr, 1, true)
    end
    assert.is_true(is_gone("/both"))
  end)
end)
