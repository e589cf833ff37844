-- The rows of src/main/config/cfg_keys.c are consistent with each other and with the code that reads them.
local file = require("support.file")
local program = require("support.program")
local uv = require("luv")

describe("the table of zoo.cfg keys #once", function()
  local keys, dir

  setup(function()
    package.path = "./tools/?.lua;" .. package.path
    keys = require("reference.server_source").keys()
    dir = assert(uv.fs_mkdtemp(uv.os_tmpdir() .. "/zklua-table.XXXXXX"))
  end)

  teardown(function()
    program.run({ "rm", "-rf", dir })
  end)

  -- Returns what the server says about the lines of a zoo.cfg that sets each key to its `field`. The file has no
  -- dataDir, so the server does not start.
  local function messages(field)
    local lines, said = {}, {}
    for _, key in ipairs(keys) do
      lines[#lines + 1] = key[field] and key.name .. "=" .. key[field]
    end
    assert.is_true(#lines > 5)
    local result = program.run({ program.zklua(), "server", file.write(dir .. "/zoo.cfg", table.concat(lines, "\n")) })
    assert.matches("dataDir is not set", result.stderr)
    for message in result.stderr:gmatch("zoo%.cfg:%d+: ([^\n]*)") do
      said[#said + 1] = message
    end
    return said
  end

  it("has no row that an earlier row hides", function()
    for i, key in ipairs(keys) do
      local prefix = key.name:match("^(.*)%*$")
      for j = i + 1, #keys do
        local name = keys[j].name
        assert.is_false(name == key.name or name:sub(1, #(prefix or "")) == prefix, key.name .. " hides " .. name)
      end
    end
  end)

  it("has defaults that the server accepts without a note", function()
    assert.same({}, messages("default"))
    assert.same({}, messages("without_file"))
  end)

  it("does not let a prefixed line grant access or change how data is stored, as Apache ZooKeeper does not", function()
    local lines = {}
    for i, name in ipairs({
      "jute.maxbuffer.extrasize", "snapshot.trust.empty", "emulate353TTLNodes", "closeSessionTxn.enabled",
      "skipACL", "DigestAuthenticationProvider.enabled", "DigestAuthenticationProvider.superDigest",
      "DigestAuthenticationProvider.digestAlg", "sessionPassword", "ssl.clientAuth",
      "X509AuthenticationProvider.superUser", "ssl.quorum.clientAuth", "ssl.quorum.hostnameVerification",
      "ssl.quorum.clientHostnameVerification", "sasl.serverconfig", "superUser", "kerberos.removeHostFromPrincipal",
      "kerberos.removeRealmFromPrincipal", "security.auth_to_local", "SASLAuthenticationProvider.superPassword",
      "digest.enabled",
    }) do
      lines[i] = "zookeeper." .. name .. "=1"
    end
    local result = program.run({ program.zklua(), "server", file.write(dir .. "/zoo.cfg", table.concat(lines, "\n")) })
    for i, line in ipairs(lines) do
      assert.matches(("zoo%%.cfg:%d: [^\n]*no effect in this file"):format(i), result.stderr, line)
    end
  end)

  it("has ranges whose upper limit the server accepts", function()
    local said = messages("high")
    assert.equal(2, #said, table.concat(said, "\n"))
    assert.matches("jute.maxbuffer is lowered to", said[1])
    assert.matches("admin.rateLimiterIntervalInMS allows one snapshot every", said[2])
  end)
end)
