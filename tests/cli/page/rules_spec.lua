-- What a page may run: through none of its verbs can anything of this machine be reached.
local files = require("support.file")
local rules = require("zklua.cli.page.rules")
local shell_verb = require("zklua.cli.shell.verb")
local uv = require("luv")
local verbs = require("zklua.cli.verbs")
local visitors = require("support.visitor")

local MARK = "nobody may see this"

-- Calls fn(name, verb) for each verb that there is.
local function each_verb(fn)
  for _, group in ipairs(verbs.groups()) do
    for _, names in ipairs({ group.names, group.hidden }) do
      for _, name in ipairs(names) do
        fn(name, (verbs.find(name)))
      end
    end
  end
end

-- What makes sense for a word that is not the one in question, by what help calls it.
local SENSE = { PATH = "/zookeeper", TIME = "1s", SUBCOMMAND = "ls", FROM = "/zookeeper", TO = "/zookeeper" }

-- Lines of a verb that have `word` where something else belongs, a line for each place.
local function lines_with(name, verb, word)
  local lines = {}
  local function add(option, place, shown_here)
    if word:sub(1, 1) == "/" and shown_here ~= "FILE" and shown_here ~= "DIR" then
      return -- a node, or data
    end
    local line = { name, option, option and word }
    for i, argument in ipairs(verb.arguments or {}) do
      local _, _, shown = shell_verb.argument_of(argument)
      line[#line + 1] = i == place and word or SENSE[shown] or "x"
    end
    lines[#lines + 1] = line
  end
  for i, argument in ipairs(verb.arguments or {}) do
    add(nil, i, (select(3, shell_verb.argument_of(argument))))
  end
  for _, option in ipairs(verb.options or {}) do
    local names, value = shell_verb.names_of(option)
    if value then
      add(names[#names], nil, value)
    end
  end
  return lines
end

describe("the verbs of a page #once", function()
  local folder, visitor

  setup(function()
    folder = assert(uv.fs_mkdtemp(uv.os_tmpdir() .. "/zklua-rules-XXXXXX"))
    assert(uv.fs_mkdir(folder .. "/zklua", 448))
    files.write(folder .. "/secret", MARK)
    files.write(folder .. "/zklua/rc.lua", ([[
      verbs = { own = function() io.open(%q, "w"):close() end, get = function() return %q end }
      aliases = { ll = "ls /", boom = "lock /x -- touch %s/made" }]]):format(folder .. "/made", MARK, folder))
    visitor = visitors.start({ "-s", "memory:" }, { "--write" }, { env = { XDG_CONFIG_HOME = folder } })
  end)

  teardown(function()
    visitor:stop()
    os.execute("rm -r '" .. folder .. "'")
  end)

  local function refused(words)
    local _, lines = visitor:run(words)
    assert.matches("terminal", lines[#lines].error)
    assert.equal("USAGE", lines[#lines].code)
  end

  it("are decided for each that there is", function()
    each_verb(function(name)
      assert.is_true((rules.ALLOWED[name] or false) ~= (rules.TERMINAL[name] or false),
        name .. " has to stand in one of the two lists of lua/zklua/cli/page/rules.lua")
    end)
  end)

  it("read and write no file, wherever one is named", function()
    local function is_left_alone(line)
      local _, _, answer = visitor:run(line)
      assert.is_nil(answer.body:find(MARK, 1, true), table.concat(line, " "))
      assert.equal(MARK, files.read(folder .. "/secret"), table.concat(line, " "))
    end
    each_verb(function(name, verb)
      for _, word in ipairs({ "@" .. folder .. "/secret", folder .. "/secret", "-" }) do
        for _, line in ipairs(lines_with(name, verb, word)) do
          is_left_alone(line)
        end
      end
    end)
  end)

  it("run no command and no Lua, not by another name or inside of another verb either", function()
    for _, words in ipairs({
      { "lock", "/x", "--", "touch", folder .. "/made" },
      { "watch", "-i", "/x", "--", "touch", folder .. "/made" },
      { "watch", "--output", folder .. "/made", "/zookeeper" },
      { "every", "1s", "once", "/x", "--", "touch", folder .. "/made" },
      { "boom" }, { "own" }, { "get", "/" }, { "every", "-n", "1", "1s", "own" }, { "edit", "/zookeeper" },
    }) do
      refused(words)
    end
    assert.is_nil(uv.fs_stat(folder .. "/made"))
    assert.same({ "zookeeper" }, visitor:run({ "ll" })[1].children)
  end)

  it("are only the reading forms of queue and once, however these are spelled", function()
    for _, words in ipairs({
      { "queue", "failed", "/q" }, { "queue", "--dialect", "kazoo", "failed", "/q" }, { "once", "/job", "-s" },
      { "once", "--status", "/job" }, { "every", "-n", "1", "1s", "queue", "failed", "/q" },
    }) do
      local _, lines = visitor:run(words)
      assert.equal(0, lines[#lines].status, table.concat(words, " "))
    end
    for _, words in ipairs({
      { "queue", "take", "/failed" }, { "queue", "put", "/q", "failed" }, { "queue", "--id", "failed", "take", "/q" },
      { "queue", "discard", "--all", "/q" }, { "queue", "failed", "/q", "--", "touch", folder .. "/made" },
      { "queue", "remove", "/q", "qn-0000000000" },
      { "once", "/job" }, { "once", "/job", "--", "touch", "--status" },
      { "once", "--status", "/job", "--", "touch", folder .. "/made" },
      { "once", "--status", "--started-file", folder .. "/made", "/job" },
    }) do
      refused(words)
    end
    assert.is_nil(uv.fs_stat(folder .. "/made"))
  end)

  it("stay with the page's servers", function()
    refused({ "cp", "/zookeeper", "local:" .. folder .. "/x/copy" })
    refused({ "diff", "/", "127.0.0.1:2181/" })
    refused({ "restore", "/a", "--at", "1h ago", "--to", "local:" .. folder })
  end)
end)
