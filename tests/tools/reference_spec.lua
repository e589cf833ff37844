-- tools/reference.lua: what the pages say of verbs and of the library.
local check = dofile("tools/check_docs.lua")

describe("the reference #once", function()
  local declarations

  -- The pages of the API reference, with `lines` added to the last section of lua/library/zklua.lua.
  local function api_pages(lines)
    return require("reference.api").pages({
      zklua = check.read_file("lua/library/zklua.lua") .. table.concat(lines, "\n"),
      resty = check.read_file("lua/library/resty.lua"),
      sim = check.read_file("lua/library/sim.lua"),
    })
  end

  setup(function()
    package.path = "./tools/?.lua;" .. package.path
    declarations = require("zklua.cli.api.declarations")
  end)

  it("has each verb with its arguments and options, as a page and for man", function()
    local page, man = check.read_file("docs/reference/commands.md"), check.read_file("docs/zklua.1"):gsub("\\%-", "-")
    local verbs, shell_verbs = require("zklua.cli.verbs"), require("zklua.cli.shell.verb")
    for _, group in ipairs(verbs.groups()) do
      for _, name in ipairs(group.names) do
        local verb = verbs.find(name)
        local usage = page:match("\n### " .. name .. "\n\n%u[^\n]+%.\n\nUsage: `([^\n]+)`\n")
        assert.equal(shell_verbs.usage(name, verb), usage)
        assert.truthy(man:find("\n\\fB" .. name .. "\\fR", 1, true), name)
        for _, option in ipairs(verb.options or {}) do
          local names = shell_verbs.names_of(option)
          assert.truthy(page:find("`" .. names[1], 1, true), name .. " " .. names[1])
          assert.truthy(man:find(names[#names], 1, true), name .. " " .. names[#names])
        end
      end
    end
  end)

  it("has a man page in which nothing is wrong", function()
    local pipe = assert(io.popen("mandoc -Tlint docs/zklua.1 2>&1"))
    local problems = pipe:read("*a")
    pipe:close()
    assert.equal("", problems)
  end)

  it("reads arguments, results and fields with their types", function()
    local found = declarations.read(table.concat({
      "-- Things -----------------------------------",
      "---@class zklua.Thing: zklua.Other",
      "--- what it is",
      "--- called",
      "---@field names { [1]: string }[]|nil",
      "",
      "--- Makes one. Codes: BUSY.",
      "---@param fn fun(a: number): string  called once",
      "---@return zklua.Thing|string|nil thing  or the message",
      "---@return zklua.Code|nil code",
      "function zk.thing(fn) end",
      "--- Another.",
      "function zk.other() end",
    }, "\n"))
    assert.same({ "section", "class", "function", "function" },
      { found[1].kind, found[2].kind, found[3].kind, found[4].kind })
    assert.same({ { name = "names", type = "{ [1]: string }[]|nil", text = "what it is called" } },
      found[2].comment.field)
    assert.same({ name = "fn", type = "fun(a: number): string", text = "called once" },
      found[3].comment.param[1])
    assert.same({ name = "thing", type = "zklua.Thing|string|nil", text = "or the message" },
      found[3].comment["return"][1])
  end)

  it("describes every declaration, parameter, field and result of the library", function()
    for _, name in ipairs({ "zklua", "resty", "sim" }) do
      assert.same({}, declarations.undescribed(declarations.read(check.read_file("lua/library/" .. name .. ".lua"))))
    end
  end)

  it("has pages for resty.zklua and zklua.sim, which link to the types of the topic pages", function()
    local page = check.read_file("docs/reference/api-resty.md")
    assert.matches("\n### zk.start(options)\n", page, 1, true)
    assert.matches("[StartOptions](#restyzkluastartoptions)", page, 1, true)
    assert.matches("[Client](api/nodes.md#zkluaclient)", page, 1, true)
    assert.matches("\n### sim.run(options)\n", check.read_file("docs/reference/api-sim.md"), 1, true)
  end)

  it("has all that zklua.sim has", function()
    local sim, page = require("zklua.sim"), check.read_file("docs/reference/api-sim.md")
    local _, _, run = sim.run({ main = function() end, faults = false })
    for name in pairs(sim) do
      assert.matches("\n### sim." .. name, page, 1, true)
    end
    for name in pairs(getmetatable(run)) do
      assert.truthy(name == "__index" or page:find("\n### Run:" .. name .. "(", 1, true), name)
    end
    local options = check.read_file("lua/zklua/sim/init.lua"):match("\nlocal KNOWN = (%b{})"):gsub('= "[%a|]+"', "")
    for name in (options .. table.concat(sim.ALL_FAULTS, " ")):gmatch("[%w_]+") do
      assert.matches("\n| `" .. name .. "%??` |", page)
    end
  end)

  it("leaves no annotation of an alias value on the page", function()
    assert.is_nil(check.read_file("docs/reference/api/errors.md"):match('\n| "[^"\n]*" #[^\n]*'))
  end)

  it("reports missing descriptions", function()
    assert.same({ "Thing", "Thing: field size", "zk.thing: param path", "zk.thing: return thing" },
      declarations.undescribed(declarations.read(table.concat({
        "---@class zklua.Thing",
        "---@field size integer",
        "",
        "--- Creates a thing.",
        "---@param path string",
        "---@param data string  its data",
        "---@return zklua.Thing thing",
        "function zk.thing(path, data) end",
      }, "\n"))))
  end)

  it("links every function from the index to its entry on a short topic page", function()
    local pages = api_pages({})
    for name in check.read_file("lua/library/zklua.lua"):gmatch("\nfunction ([%w_.:]+)") do
      local file = assert(pages["api.md"]:match("%[" .. name:gsub("%p", "%%%0") .. "%]%((api/[%l-]+%.md)#"), name)
      assert.matches("\n### " .. name .. "(", pages[file], 1, true)
    end
    for file, text in pairs(pages) do
      assert.is_true(select(2, text:gsub("%S+", "")) < 4500, file .. " is too long: see tools/reference/api_topics.lua")
    end
  end)

  it("refuses a section that is on no page", function()
    assert.has_error(function() api_pages({ "-- Things ------" }) end,
      'the section "Things" has no page: add it to tools/reference/api_topics.lua')
  end)

  it("rewrites an outdated topic page, and deletes one that is no longer generated", function()
    local pipe = assert(io.popen([[
      root=$PWD; copy=$(mktemp -d); cd "$copy" || exit
      ln -s "$root/build" "$root/lua" "$root/src" "$root/tools" "$root/CMakeLists.txt" .
      cp -R "$root/docs" .
      echo more >> docs/reference/api/locks.md
      echo obsolete > docs/reference/api/old.md
      lua5.4 tools/reference.lua 2>&1
      diff -r "$root/docs/reference/api" docs/reference/api 2>&1
      cd /; rm -r "$copy"
    ]]))
    local output = pipe:read("*a")
    pipe:close()
    assert.equal("written: docs/reference/api/locks.md\ndeleted: docs/reference/api/old.md\n", output)
  end)

  it("puts options directly below the parameters, and notes after the results and errors", function()
    local page = api_pages({
      "--- Options of `zk.thing`. Sizes are in bytes.",
      "---@class zklua.ThingOptions: zklua.GraceOptions",
      '--- The size of the *hold*. See "Large things".',
      "--- Default: 1.",
      "---@field size integer|nil",
      "",
      '--- Makes a thing. See "DNS outages" in docs/reference/limits.md.',
      "---",
      "--- Errors: BUSY.",
      "---",
      "--- #### Large things",
      "---",
      "--- They are slow.",
      "---@param options zklua.ThingOptions|nil  its size",
      "---@return string name  its name",
      "function zk.thing(options) end",
    })["api/testing.md"]
    assert.equal(table.concat({
      "### zk.thing(options)",
      "Makes a thing. See [DNS outages](../limits.md#dns-outages).",
      "**Parameters:**",
      "* `options?` ([ThingOptions](#zkluathingoptions)): its size",
      '<a id="zkluathingoptions"></a>**Options:** Sizes are in bytes.',
      "| Option | Type | Default | Description |\n|---|---|---|---|\n"
        .. "| `size?` | integer | 1 | The size of the [hold](../api.md#hold). See [Large things](#large-things) |",
      "Also `grace` ([GraceOptions](locks.md#zkluagraceoptions)).",
      "**Returns** `name` (string): its name.",
      "**Errors:** `BUSY`.",
      "#### Large things",
      "They are slow.",
    }, "\n\n"), page:match("### zk.thing.*They are slow."))
  end)

  it("refuses a term that the glossary lacks, and a heading that its page already has", function()
    assert.has_error(function() api_pages({ "--- A *gadget*." }) end,
      "api/testing.md: the glossary has no term *gadget*")
    assert.has_error(function() api_pages({ "--- #### Testing" }) end,
      'api/testing.md has the heading "Testing" twice: name the subject of each')
  end)

  it("refuses an unknown options class, and notes on options that are printed with their function", function()
    local takes = "--- Runs.\n---@param options zklua.ThingOptions  how\nfunction zk.thing(options) end"
    assert.has_error(function() api_pages({ takes }) end,
      "lua/library does not declare and describe the class zklua.ThingOptions")
    assert.has_error(function() api_pages({ "--- Options.\n--- #### A\n---@class zklua.ThingOptions\n", takes }) end,
      "move the notes of zklua.ThingOptions to zk.thing")
  end)

  it("renders each type whole, with links within and between pages", function()
    local page = api_pages({
      "--- Runs things.",
      "---@param fn fun(a: number): string|nil, string|nil  several results",
      "---@param test (fun(): boolean)|nil  optional",
      "---@param list (zklua.Server|zklua.Stat)[]  a list of alternatives",
      "---@return fun(): string, zklua.Node iterator  two values",
      "---@return any value  anything",
      "---@return number|string|nil size  bytes; on failure, the error message",
      "function zk.things(fn, test, list) end",
    })["api/testing.md"]
    assert.equal(table.concat({
      "* `fn` (`fun(a: number): string|nil, string|nil`): several results",
      "* `test?` (`fun(): boolean`): optional",
      "* `list` (list of ([Server](#zkluaserver) or [Stat](nodes.md#zkluastat))): a list of alternatives",
      "",
      "**Returns:**",
      "",
      "* `iterator` (`fun(): string, Node`): two values",
      "* `value` (any): anything",
      "* `size` (number): bytes",
      "",
      "On failure: `nil, message, code`.",
    }, "\n"), page:match("Runs things.-(%* `fn`.*code`%.)"))
  end)
end)
