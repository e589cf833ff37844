-- Files that Java programs log in with, as src/sasl reads them.
local core = require("zklua.core")
local uv = require("luv")

local DIGEST = "org.apache.zookeeper.server.auth.DigestLoginModule"
local MODULES = "section Client must use DigestLoginModule, PlainLoginModule, ScramLoginModule or Krb5LoginModule"

describe("a JAAS file", function()
  local name

  before_each(function()
    name = os.tmpname() -- for its owner alone
  end)
  after_each(function()
    os.remove(name)
  end)

  -- Who a client is after reading `text`; or nil and why not.
  local function user(text, section)
    local file = assert(io.open(name, "wb"))
    assert(file:write(text))
    file:close()
    local client, why = core.sasl({ jaas = name, section = section })
    if not client then
      return nil, (why:gsub("^" .. name:gsub("%p", "%%%0") .. ": ", ""))
    end
    client:begin()
    client:begin('realm="x",nonce="n",charset=utf-8,algorithm=md5-sess')
    return select(2, client:result()):match('username="(.-)"')
  end

  it("is read as Java reads it", function()
    assert.equal("bob", user("Client{" .. DIGEST .. " required username=bob password=x;};"))
    assert.equal("bob", user("// a\n/* Client { */ Server { a.B optional x=1; };\n\"Client\" { " .. DIGEST
      .. " required /**/\n username = \"b\\157b\" password=\"a b;}\\\"\" debug=true ; };"))
    assert.equal("eve", user("Client { a.B required; }; Other { " .. DIGEST
      .. " required username=eve password=x; };", "Other"))
  end)

  it("may have Kafka's login modules, which only supply a user name and a password", function()
    for _, module in ipairs({ "plain.PlainLoginModule", "scram.ScramLoginModule" }) do
      local entry = "org.apache.kafka.common.security." .. module .. " required username=%q password=%q;"
      assert.equal("kafka", user(("KafkaServer { %s };\nClient { %s };")
        :format(entry:format("admin", "${password}"), entry:format("kafka", "x"))))
      assert.same({ user('Client { a.Krb5LoginModule required keyTab="/nowhere"; };') },
        { user(('Client { a.Krb5LoginModule required keyTab="/nowhere"; %s };'):format(entry:format("kafka", "x"))) })
    end
  end)

  it("says what is wrong with it, and where", function()
    for text, why in pairs({
      [""] = "missing section Client { ... };",
      ["Server { };"] = "missing section Client { ... };",
      ["Client { };"] = MODULES .. ", not nothing",
      ["Client { a.B required x=1; };"] = MODULES .. ", not a.B",
      ["Client {\n a.B required x=\n; };"] = "line 3: missing option value",
      ["Client {\n a.B required x 1; };"] = "line 2: expected '=' after the option name",
      ["Client { a.B required x=\"1"] = "line 1: unterminated quoted string",
      ["Client { a.B required x=\"1\n\"; };"] = "line 1: unterminated quoted string",
      ["Client a.B"] = "line 1: expected '{' after the section name",
      ["Client { a.B required x=${home}/k; };"] = "line 1: expected an option, or ';' after the last option",
      ["Client { a.B required x=\"${home}/k\"; };"] = "line 1: ${...} substitution is not supported: write the "
        .. "value itself",
      ["Client { a.B required x=" .. ("y"):rep(1024) .. "; };"] = "line 1: token longer than 1023 bytes",
      ["Client { a.B required x=\"b\\000b\"; };"] = "line 1: unexpected NUL byte",
      ["Client { " .. DIGEST .. " required username=bob; };"] = "DIGEST-MD5 requires a user name and a password",
    }) do
      assert.same({ nil, why }, { user(text) }, text)
    end
  end)

  it("may be cut anywhere", function()
    local text = "Client { /* x */ " .. DIGEST .. " required username=\"b\\157b\" password=x; };"
    for size = 0, #text - 3 do
      assert.is_nil((user(text:sub(1, size))), size)
    end
  end)

  it("is refused if everybody can read it, or it is none", function()
    uv.fs_chmod(name, 420)
    assert.same({ nil, ("every user on this host can read the secrets in %s: run chmod o-r %s"):format(name, name) },
      { user("") })
    assert.same({ nil, "/nowhere/x: No such file or directory" }, { core.sasl({ jaas = "/nowhere/x" }) })
    assert.truthy(select(2, core.sasl({ jaas = "/dev/zero" })))
  end)
end)
