local shells = require "zklua.cli.shell.shell"
local verbs = require "zklua.cli.verbs"
local zk = require "zklua"

describe("the shell", function()
  local client, out, said

  before_each(function()
    client = zk.server():client()
    out, said = {}, {}
  end)

  local function new(options)
    options = options or {}
    options.find, options.near = verbs.find, verbs.near
    options.write = function(text) out[#out + 1] = text end
    options.say = function(text) said[#said + 1] = text end
    local shell = shells.new(client.runtime, zk, options)
    shell:use(client)
    return shell
  end

  it("resolves paths from where it is", function()
    local shell = new()
    shell.cwd = "/a/b"
    for word, path in pairs({ ["."] = "/a/b", [".."] = "/a", ["../.."] = "/", ["../../.."] = "/",
      c = "/a/b/c", ["/c/"] = "/c", ["./c//d"] = "/a/b/c/d", ["/"] = "/" }) do
      assert.equal(path, shell:path(word))
    end
  end)

  it("goes on after what fails, tells it, and ends with the last failure", function()
    client:create("/a", "1")
    client:create("/b", "2")
    local ok, message, code = new():run({ "get", "/a", "/x", "/b", "/y" })
    assert.equal("1\n2\n", table.concat(out))
    assert.same({ "NONODE: /x does not exist (get)" }, said)
    assert.same({ nil, "NONODE: /y does not exist (get)", "NONODE" }, { ok, message, code })
  end)

  it("expands wildcards in each component", function()
    for _, path in ipairs({ "/app-1", "/app-1/x", "/app-2", "/app-2/x", "/app-2/y", "/b[1", "/c*" }) do
      client:create(path, path)
    end
    for glob, expected in pairs({
      ["/app*/x"] = "/app-1/x\n/app-2/x\n", ["/app-[!1]/?"] = "/app-2/x\n/app-2/y\n",
      ["/b[1"] = "/b[1\n", ["/b[*"] = "/b[1\n", ["/c*"] = "/c*\n",
    }) do
      out = {}
      assert(new():run({ "get", glob }))
      assert.equal(expected, table.concat(out))
    end
    local _, message, code = new():run({ "get", "/none*" })
    assert.same({ "NONODE: no node matches /none*", "NONODE" }, { message, code })
  end)

  it("asks again where a session had expired, if nothing was written or shown", function()
    client:create("/a", "1")
    local runs, verb
    local function run(definition, line)
      runs, verb, out = 0, definition, {}
      function verb.run(sh, args)
        runs = runs + 1
        return sh:each(args.path, function(_, path)
          if runs == 1 and path == (verb.fails or "/a") then
            return nil, "SESSIONEXPIRED: the session has expired", "SESSIONEXPIRED"
          end
          return { path = path }
        end)
      end
      function verb.text(record) return record.path end
      verb.arguments = { { "PATH+", "nodes" } }
      local shell = new()
      shell.find = function(name) return verb, name, {} end
      return (select(3, shell:run(line))), runs, table.concat(out)
    end
    assert.same({ nil, 2, "/a\n/b\n" }, { run({}, { "x", "/a", "/b" }) })
    for _, definition in ipairs({ { writes = true }, { runs_others = true } }) do
      assert.same({ "SESSIONEXPIRED", 1, "/b\n" }, { run(definition, { "x", "/a", "/b" }) })
    end
    assert.same({ "SESSIONEXPIRED", 1, "/a\n" }, { run({ fails = "/b" }, { "x", "/a", "/b" }) })
  end)

  it("writes each record as one line of JSON, and holds back the last line end", function()
    client:create("/a", "1")
    assert(new({ json = true, no_newline = true }):run({ "ls", "/", "/a" }))
    assert.equal('{"children":["a","zookeeper"],"path":"/"}\n{"children":[],"path":"/a"}',
      table.concat(out))
  end)

  it("names the nearest of its verbs", function()
    local _, message, code = new():run({ "craete", "/a" })
    assert.same({ "unknown command 'craete' (did you mean create?); run `help` for a list of commands", "USAGE" },
      { message, code })
  end)

  it("names what is meant by a word of others, not what has the same letters", function()
    for name, meant in pairs({ undelete = "restore", unlock = "locks", Sessions = "top, members",
      remove = "delete, deleteall", list = "ls" }) do
      assert.matches(("'%s' (did you mean %s?);"):format(name, meant), select(2, new():run({ name, "/a" })), 1, true)
    end
  end)

  it("tells a verb its own name and words, whatever alias was typed", function()
    local shell, words = new(), nil
    local verb = { arguments = { { "WORD*", "any" } }, run = function(sh) words = sh.words return true end }
    shell.find = function()
      return verb, "lock", { "/x" }
    end
    assert(shell:run({ "l", "a" }))
    assert.same({ "lock", "/x", "a" }, words)
  end)

  it("asks before what cannot be undone", function()
    local answer, question
    local function ask(text)
      question = text
      return answer
    end
    assert.same({ nil, "confirmation required: use --yes to delete /a", "USAGE" }, { new():confirm("delete /a") })
    local shell = new({ ask = ask })
    answer = "yes"
    assert.is_true(shell:confirm("delete /a"))
    assert.equal("delete /a? [y/N] ", question)
    for _, no in ipairs({ "", "no", "n" }) do
      answer = no
      assert.same({ nil, "cancelled: delete /a", "CANCELLED" }, { shell:confirm("delete /a") })
    end
    shell.production, answer = "shop", "yes"
    assert.is_nil((shell:confirm("delete /a")))
    answer = "shop"
    assert.is_true(shell:confirm("delete /a"))
  end)
end)
