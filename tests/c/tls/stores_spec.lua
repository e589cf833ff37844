-- Key stores and trust stores as Java's keytool writes them (see stores/make), and the limits of their parsers.
local apache = require "support.apache"
local certificates = require "support.certificates"
local core = require "zklua.core"
local file = require "support.file"
local program = require "support.program"
local uv = require "luv"
local zkserver = require "support.zkserver"

local made

local function context(options)
  local given = { ca = made:file("ca.pem") }
  for name, value in pairs(options) do
    given[name] = (name == "ca" or name == "cert") and value:sub(1, 1) ~= "/" and made:file(value) or value
  end
  return core.tls(given)
end

local function shake_hands(server, client)
  server.server = true
  local near, far = assert(context(client)):connection("localhost"), assert(context(server)):connection()
  near:feed()
  for _ = 1, 3 do
    far:feed(near:output())
    near:feed(far:output())
  end
  return near, far
end

--- Runs a mutual handshake. Returns the subjects of the server and of the client, or why it failed.
local function meet(server, client)
  local near, far = shake_hands(server, client)
  if near:state() ~= "open" or far:state() ~= "open" then
    return select(2, near:state()) or select(2, far:state())
  end
  return near:about().subject .. " " .. far:about().subject
end

local function store(name, password)
  return { cert = name, password = password or "secret" }
end

local function refusal(options)
  local accepted, message = context(options)
  assert.is_nil(accepted)
  return message
end

local function write_private(name, bytes)
  made:write(name, bytes)
  assert(uv.fs_chmod(made:file(name), tonumber("600", 8)))
  return name
end

local function int32(number)
  return string.char(0, math.floor(number / 65536), math.floor(number / 256) % 256, number % 256)
end

describe("a PEM trust store", function()
  local folder, ca, pem, der

  setup(function()
    folder = certificates.new()
    folder:crl("list", "ca", -1, 30)
    folder:openssl("crl -in list.pem -outform DER -out list.der")
    ca, pem, der = folder:read("ca.pem"), folder:read("list.pem"), folder:read("list.der")
  end)

  teardown(function()
    folder:remove()
  end)

  local function problem(text)
    return (select(2, core.tls({ ca = folder:write("trust", text) })))
  end

  it("is refused if it has a revocation list in DER format, even a truncated one", function()
    for _, text in ipairs({ ca .. der, ca .. der .. ca, der .. ca, ca .. pem .. der .. "\n",
      ca .. "# 2030\r\n" .. der .. der, ca .. der:sub(1, -40) }) do
      assert.matches("trust: a revocation list (CRL) is in DER format", problem(text), 1, true)
    end
  end)

  it("is refused if any line of a revocation list is missing, cut off or changed", function()
    for from, line, to in pem:gmatch("()([^\n]+\n)()") do
      assert.matches("(CRL) is damaged", problem(ca .. pem:sub(1, from - 1) .. pem:sub(to) .. ca), 1, true, line)
      assert.matches("(CRL) is damaged", problem(ca .. pem:sub(1, from + (from == 1 and #line or 9))), 1, true, line)
    end
    folder:write("changed.der", der:sub(1, -2) .. string.char((der:byte(-1) + 1) % 256))
    folder:openssl("crl -inform DER -in changed.der -out changed.pem")
    assert.matches("(CRL) is damaged", problem(ca .. folder:read("changed.pem")), 1, true)
  end)

  it("is refused with the cause if a revocation list was appended in a form that OpenSSL skips", function()
    assert.matches("indented", problem(ca .. pem:gsub("[^\n]+", "  %0")))
    assert.matches("UTF%-16", problem(ca .. pem:gsub(".", "%0\0")))
    assert.matches("add a line break", problem(ca:sub(1, -2) .. pem))
    for _, name in ipairs({ "trust.jks", "trust-open.p12" }) do
      assert.matches("use a PEM trust store", problem(file.read("tests/c/tls/stores/" .. name) .. pem))
      assert.matches("in DER format", problem(file.read("tests/c/tls/stores/" .. name) .. der))
    end
    folder:openssl("crl2pkcs7 -in list.pem -certfile ca.pem -out list.p7b")
    assert.matches("not labelled X509 CRL", problem(ca .. folder:read("list.p7b")))
    assert.matches("not labelled X509 CRL", problem(ca .. pem:gsub("X509 CRL", "CERTIFICATE REVOCATION LIST")))
  end)

  it("is refused if a revocation list has entries for another CA", function()
    local issuer = "\48\17\6\3\85\29\29\4\10\48\8\130\6issuer" -- certificateIssuer
    local function sequence(bytes) return "\48\130\0" .. string.char(#bytes) .. bytes end
    local algorithm, time = sequence("\6\8\42\134\72\206\61\4\3\2"), "\23\013200101000000Z"
    local entries = sequence(sequence("\2\1\1" .. time .. sequence(issuer)))
    folder:write("other.der", sequence(sequence("\2\1\1" .. algorithm .. sequence("") .. time .. entries)
      .. algorithm .. "\3\1\0"))
    folder:openssl("crl -inform DER -in other.der -out other.pem")
    assert.matches("entries for another CA", problem(ca .. folder:read("other.pem")))
  end)

  it("does not take the random bytes of a hash or of ciphertext for a revocation list", function()
    local jks = file.read("tests/c/tls/stores/trust.jks") -- without a password, its hash is not verified
    assert.is_nil(problem(jks:sub(1, -13) .. "\48\3\6\1\42\48\0\23\3abc"))
    assert.is_nil(problem(jks .. "\n"))
  end)

  it("loads whatever text surrounds its entries", function()
    folder:openssl("x509 -in ca.pem -text -out ca.txt")
    folder:openssl("crl -in list.pem -text -out list.txt")
    folder:openssl("x509 -in ca.pem -outform DER -out ca.der")
    folder:openssl("crl2pkcs7 -nocrl -certfile ca.pem -out ca.p7b")
    for _, text in ipairs({ ca, ca .. pem, folder:read("ca.txt") .. folder:read("list.txt"), ca .. "\0\26",
      "Bag Attributes\n    localKeyID: 30 82 06\n" .. ca, "\239\187\191" .. (ca .. pem):gsub("\n", "\r\n"),
      "# 2030\226\130\172 J\195\188rgen, 0\130\252\n" .. ca, ca .. folder:read("ca.key"):gsub("PRIVATE", "OTHER"),
      ca .. pem:sub(1, -2), ca .. folder:read("ca.der"), ca .. folder:read("ca.p7b"),
      ca .. pem:gsub("[^\n]+", "# %0") }) do
      assert.is_nil(problem(text))
    end
  end)
end)

describe("revocation", function()
  local function text(names)
    return (names:gsub("(%S+) ?", function(name) return made:read(name:find("%.") and name or name .. ".pem") end))
  end

  setup(function()
    made = certificates.new()
    for _, ca in ipairs({ { "good", "ca" }, { "stolen", "ca" }, { "below", "stolen" }, { "fired", "good" } }) do
      made:dated_authority(ca[1], { from = -9, to = 90, by = ca[2] })
      made:issue("of_" .. ca[1], { by = ca[1], hosts = "DNS:localhost" })
    end
    made:dated_authority("reissued", { from = -1, to = 90, by = "ca", renews = "stolen" })
    made:dated_authority("lapsed", { from = -9, to = -1, by = "ca", renews = "stolen" })
    made:dated_authority("rekeyed", { from = -1, to = 90, by = "ca", subject = "stolen" })
    made:revoke("stolen") -- ca.crl is of version 1, and names no key
    made:revoke("fired", "good")
    made:crl("keyed", "ca", -1, 30)
    made:crl("expired", "ca", -9, -1)
    made:authority("was") -- another root with the name of "ca", whose list has the serial number of "good"
    made:openssl("req -x509 -config ca.cnf -extensions authority -key was.key -out was.pem -subj /O=Specs/CN=ca")
    made:issue("namesake", { by = "was" }):revoke("namesake", "was")
    made:issue("own", { hosts = "DNS:localhost" })
    write_private("own.both", text("own own.key"))
  end)

  teardown(function()
    made:remove()
  end)

  -- Returns what a server says of that chain, after checking that a client says the same.
  local function verdict(trust, chain)
    local peer = write_private("peer", text(chain .. " " .. chain:match("%S+") .. ".key"))
    local _, far = shake_hands({ cert = "own.both", ca = trust }, { cert = peer, verify = "unchecked" })
    local near = shake_hands({ cert = peer, verify = "unchecked" }, { ca = trust })
    assert.same({ far:state() }, { near:state() })
    local state, why = far:state()
    return why and why:gsub(",O=Specs", "") or state
  end

  local STOLEN = "CA certificate was revoked (CN=stolen)"

  for _, trust in ipairs({ "ca ca.crl", "ca keyed", "ca good stolen ca.crl", "ca good stolen keyed",
    "ca expired good.crl", "ca was was.crl keyed", "good stolen keyed", "ca lapsed rekeyed stolen keyed" }) do
    it("of a CA rejects its certificates, and no others, with the trust store: " .. trust, function()
      made:write("trust", text(trust))
      assert.equal("open", verdict("trust", "of_good good"))
      assert.equal(STOLEN, verdict("trust", "of_stolen stolen"))
      assert.equal(STOLEN, verdict("trust", "of_below below stolen"))
    end)
  end

  for _, case in ipairs({
    { "a CA above the trusted one", "ca stolen below keyed", "of_below", STOLEN },
    { "the CA of a trusted peer", "ca stolen of_stolen keyed", "of_stolen", STOLEN },
    { "a CA whose issuer only the peer has", "ca good.crl", "of_fired fired good",
      "CA certificate was revoked (CN=fired)" },
    { "a CA that was reissued", "ca keyed", "of_stolen reissued", "open" },
    { "a CA that is in the trust store before its successor", "ca stolen reissued keyed", "of_stolen", "open" },
    { "a CA that is in the trust store after its successor", "ca reissued stolen keyed", "of_stolen", "open" },
  }) do
    it((case[4] == "open" and "does not apply to " or "applies to ") .. case[1], function()
      made:write("trust", text(case[2]))
      assert.equal(case[4], verdict("trust", case[3]))
    end)
  end

  describe("by several lists of one CA", function()
    local DELTA, SCOPE = "2.5.29.20=DER:02:01:02\n2.5.29.27=critical,DER:02:01:01", "issuingDistributionPoint=critical,"

    -- A list of "ca" that names both "own" and "good" for that reason, or neither.
    local function list(name, from, reason, extensions)
      local index = ""
      for certificate in (reason and "own good" or ""):gmatch("%S+") do
        local serial = made:read("index-ca"):match("(%x+)\tunknown\t[^\n]*CN=" .. certificate .. "\n")
        index = index .. ("R\t491231000000Z\t200101000000Z,%s\t%s\tunknown\t/CN=x\n"):format(reason, serial)
      end
      made:write("index-lists", index)
      made:write("lists.cnf", (made:read("ca.cnf"):gsub("index%-ca", "index-lists")
        :gsub("= keyid", "%0\n" .. (extensions or ""))))
      made:openssl("version && cp ca.pem lists.pem && cp ca.key lists.key")
      made:crl(name, "lists", from, 30)
    end

    setup(function()
      list("held", -3, "certificateHold")
      list("empty", -2)
      list("future", 2)
      list("delta", -1, nil, DELTA)
      list("added", -1, "keyCompromise", DELTA)
      list("lifted", -1, "removeFromCRL", DELTA)
      list("indirect", -1, "keyCompromise", SCOPE .. "indirectCRL:TRUE")
      list("partial", -1, "keyCompromise", SCOPE .. "onlysomereasons:keyCompromise")
      list("of_cas", -1, nil, SCOPE .. "onlyCA:TRUE")
    end)

    for _, lists in ipairs({ "held delta", "empty added", "indirect", "partial", "held of_cas", "held future" }) do
      it("rejects a peer and a CA alike: " .. lists, function()
        made:write("trust", text("ca " .. lists))
        assert.equal("certificate was revoked (CN=own)", verdict("trust", "own"))
        assert.equal("CA certificate was revoked (CN=good)", verdict("trust", "of_good good"))
      end)
    end

    for _, lists in ipairs({ "held empty", "empty held", "held lifted", "of_cas" }) do
      it("accepts a peer and a CA alike: " .. lists, function()
        made:write("trust", text("ca " .. lists))
        assert.same({ "open", "open" }, { verdict("trust", "own"), verdict("trust", "of_good good") })
      end)
    end

    it("rejects a peer if its CA's only list is for another distribution point", function()
      list("shard", -1, nil, SCOPE .. "fullname:URI:http://crl.invalid/1")
      made:write("trust", text("ca shard"))
      assert.matches("different CRL scope", verdict("trust", "own"))
    end)

    it("applies to a trusted peer whose CA is not in the trust store", function()
      made:write("trust", text("own held"))
      assert.equal("certificate was revoked (CN=own)", verdict("trust", "own"))
      made:write("trust", text("own held empty"))
      assert.equal("open", verdict("trust", "own"))
    end)
  end)

  it("names the remedy for a list of an earlier key that it cannot tell from a damaged one", function()
    made:write("trust", text("ca was.crl keyed"))
    assert.matches("remove it if it is from an earlier key", refusal({ ca = "trust" }))
  end)

  it("finds the lists of a CA directory behind a certificate's link, and by a name in capitals", function()
    made:openssl("version && mkdir linked && cp ca.pem linked/ca.crt && openssl rehash linked")
    made:write("linked/ca.crt", text("ca keyed"))
    assert.equal(STOLEN, verdict("linked", "of_stolen stolen"))
    made:openssl("crl -in keyed.pem -outform DER -out linked/CA.CRL")
    assert.matches("CA.CRL: a revocation list (CRL) is in DER format", refusal({ ca = "linked" }), 1, true)
  end)

  it("applies in a CA directory, whose lists are checked and reloaded", function()
    made:openssl("version && mkdir trusted && cp ca.pem good.pem trusted && openssl rehash trusted")
    made:openssl("x509 -in ca.pem -outform DER -out trusted/ca.der")
    assert.equal("open", verdict("trusted", "of_stolen stolen"))
    made:write("trusted/list.pem", text("keyed")) -- it needs no link
    assert.equal(STOLEN, verdict("trusted", "of_stolen stolen"))
    made:openssl("rehash trusted")
    assert.equal("open", verdict("trusted", "of_good"))
    made:issue("gone", { by = "good", hosts = "DNS:localhost" }):revoke("gone", "good")
    made:write("trusted/good.crl", text("good.crl"))
    assert.equal("certificate was revoked (CN=gone)", verdict("trusted", "gone"))
    local loaded = assert(context({ ca = "trusted" }))
    made:openssl("crl -in good.crl -outform DER -out trusted/good.crl")
    assert.matches("good.crl: a revocation list (CRL) is in DER format", select(2, loaded:refresh()), 1, true)
    made:write("trusted/good.crl", "<html>Not found</html>")
    assert.matches("good.crl: no revocation list", refusal({ ca = "trusted" }))
  end)
end)

describe("key stores", function()
  setup(function()
    made = certificates.keytool_stores()
  end)

  teardown(function()
    made:remove()
  end)

  for _, case in ipairs({
    { "JKS with an RSA key and an intermediate CA", "rsa.jks", "CN=rsa" },
    { "JKS with an EC key", "ec.jks", "CN=ec" },
    { "PKCS#12 with AES", "rsa.p12", "CN=rsa" },
    { "PKCS#12 with RC2-40 and 3DES", "legacy.p12", "CN=rsa" },
    { "JKS with a password in UTF-8", "latin.jks", "CN=ec", "pässwörd" },
    { "JKS with a password in ISO 8859-1", "latin.jks", "CN=ec", "p\228ssw\246rd" },
    { "JKS with a password outside the BMP", "unicode.jks", "CN=ec", "пароль🔑" },
    { "PKCS#12 with a password in UTF-8", "latin.p12", "CN=ec", "pässwörd" },
    { "PKCS#12 with a password in ISO 8859-1", "latin.p12", "CN=ec", "p\228ssw\246rd" },
  }) do
    it("serve both sides: " .. case[1], function()
      assert.equal(case[3] .. " " .. case[3], meet(store(case[2], case[4]), store(case[2], case[4])))
    end)
  end

  it("are recognized by content, whatever their names", function()
    local jks, p12 = write_private("jks.p12", made:read("ec.jks")), write_private("p12.jks", made:read("rsa.p12"))
    assert.equal("CN=ec CN=rsa", meet(store(jks), store(p12)))
  end)

  for _, name in ipairs({ "several.jks", "several.p12" }) do
    it("give each side a valid key for its role: " .. name, function()
      assert.equal("CN=server CN=client", meet(store(name), store(name)))
    end)
  end

  it("are read with the ciphers and empty passwords of old OpenSSL versions", function()
    made:openssl("pkcs12 -in rsa.p12 -passin pass:secret -nodes -out rsa.pem")
    for _, options in ipairs({ "-legacy", "-legacy -keypbe PBE-SHA1-RC2-40 -certpbe PBE-SHA1-RC4-128", "-legacy -nomac",
                               "-keypbe NONE -certpbe NONE" }) do
      for _, password in ipairs({ "secret", "" }) do
        made:openssl(("pkcs12 -export %s -in rsa.pem -out old.p12 -passout pass:%s"):format(options, password))
        assert.equal("CN=rsa CN=ec", meet(store("old.p12", password), store("ec.jks")), options)
      end
    end
    made:openssl("pkcs8 -topk8 -provider legacy -provider default -v1 PBE-MD5-DES -in rsa.pem -passout pass:secret "
      .. "-out old.key")
    local pem = { cert = "rsa.pem", key = made:file("old.key"), password = "secret" }
    assert.equal("CN=rsa CN=ec", meet(pem, store("ec.jks")))
  end)

  for _, case in ipairs({
    { "trust.jks", "trusted" }, { "trust.jks" }, { "trust.jks", "" }, { "trust.p12", "trusted" },
    { "trust-legacy.p12", "trusted" }, { "trust-open.p12" }, { "trust-open.p12", "changeit" }, { "self.jks", "secret" },
  }) do
    it(("give the trusted CAs: %s with password %q"):format(case[1], tostring(case[2])), function()
      local function trusting()
        return { cert = "rsa.jks", password = "secret", ca = case[1], ca_password = case[2] }
      end
      assert.equal("CN=rsa CN=rsa", meet(trusting(), trusting()))
    end)
  end

  it("do not trust the certificate of a JKS key entry, as in Apache ZooKeeper", function()
    assert.matches("self%-signed", meet(store("self.jks"), { ca = "self.jks", ca_password = "secret" }))
    assert.matches("keytool -importcert", refusal({ ca = "rsa.jks", ca_password = "secret" }), 1, true)
  end)

  it("trust every certificate of a PKCS#12 file, but only Java's trusted ones in a file with RC2-40", function()
    local function trusting(name)
      return { cert = "ec.jks", password = "secret", ca = name, ca_password = "secret" }
    end
    assert.equal("CN=self CN=ec", meet(store("self.jks"), trusting("self.p12")))
    assert.matches("self%-signed", meet(store("self.jks"), trusting("self-legacy.p12")))
    assert.equal("CN=ec CN=ec", meet(trusting("self-legacy.p12"), trusting("legacy.p12")))
  end)

  it("include Java's cacerts, which does not have our CA", function()
    for _, password in ipairs({ "changeit", "" }) do
      assert.matches("untrusted", meet(store("ec.jks"), { ca = "/etc/ssl/certs/java/cacerts", ca_password = password }))
    end
  end)

  for _, case in ipairs({
    { store("ec.jks", "planted"), "ec.jks: wrong password, or the file is damaged" },
    { { ca = "trust.jks", ca_password = "planted" }, "trust.jks: wrong password, or the file is damaged" },
    { store("legacy.p12", "planted"), "legacy.p12: cannot decrypt the file: wrong password" },
    { { cert = "ec.jks" }, "ec.jks: the file requires a password; set the keyStore.password" },
    { { ca = "trust.p12" }, "trust.p12: the file requires a password; set the trustStore.password" },
    { store("keypass.jks"), "differs from the store's; make them the same with: keytool -keypasswd -keystore /" },
    { store("trust.jks", "trusted"), "trust.jks: no private key found in this file" },
    { store("ec.jceks"), "convert it to PKCS#12: (umask 077; keytool -importkeystore -srcstoretype JCEKS" },
    { store("ec.bcfks"), "convert it to PKCS#12: (umask 077; keytool -importkeystore -srcstoretype BCFKS" },
  }) do
    it("are refused: " .. case[2], function()
      local message = refusal(case[1])
      assert.matches(case[2], message, 1, true)
      assert.not_matches("planted", message)
    end)
  end

  it("are refused if they have a key and everyone can read them", function()
    for _, name in ipairs({ "self.jks", "legacy.p12", "trust.jks" }) do
      assert(uv.fs_chmod(made:write("public-" .. name, made:read(name)), tonumber("644", 8)))
    end
    assert.matches("run chmod o%-r", refusal(store("public-self.jks")))
    assert.matches("run chmod o%-r", refusal(store("public-legacy.p12")))
    assert.matches("run chmod o%-r", refusal({ ca = "public-self.jks" }))
    assert.truthy(context({ ca = "public-trust.jks" }))
  end)

  it("are refused when truncated or altered", function()
    for _, name in ipairs({ "ec.jks", "legacy.p12" }) do
      local bytes = made:read(name)
      for size = 4, #bytes - 1, 97 do
        assert.matches("truncated", refusal(store(write_private("cut", bytes:sub(1, size)))))
      end
    end
    local renamed = made:read("trust.jks"):gsub("%z\2ca", "\0\2cb", 1)
    assert.matches("damaged", refusal({ ca = write_private("renamed", renamed), ca_password = "trusted" }))
  end)

  it("have limits on keys, chains and iterations", function()
    local function jks(count, chain)
      local entry = int32(1) .. ("\0"):rep(10) .. int32(0) .. int32(chain)
      return store(write_private("large", "\254\237\254\237" .. int32(2) .. int32(count) .. entry:rep(count)))
    end
    assert.matches("too many private keys: the limit is 64$", refusal(jks(65, 0)))
    assert.matches("chain is too long: the limit is 32$", refusal(jks(1, 33)))

    made:openssl("pkcs12 -in rsa.p12 -passin pass:secret -nodes -out rsa.pem")
    for _, options in ipairs({ "-certpbe NONE -keypbe NONE", "-nomac -certpbe AES-256-CBC",
                               "-nomac -certpbe NONE -keypbe PBE-SHA1-3DES" }) do
      made:openssl("pkcs12 -export -in rsa.pem -out slow.p12 -passout pass:secret -iter 2 " .. options)
      -- Shortens each salt by 3 bytes, to make room for a count of 2^31 - 1.
      local slow = made:read("slow.p12"):gsub("\4\8...(.....)\2\1\2", "\4\5%1\2\4\127\255\255\255")
        :gsub("\4\16...(.............)\2\1\2", "\4\13%1\2\4\127\255\255\255")
      assert.matches("more than 20000000 iterations", refusal(store(write_private("slow.p12", slow))))
    end
  end)

  it("have limits on the size of the file and of a JKS key", function()
    local pem = made:read("ca.pem")
    local function padded(size)
      return { ca = write_private("padded", pem .. ("#"):rep(size - #pem)) }
    end
    assert.truthy(context(padded(16 * 1024 * 1024 - 1)))
    assert.matches("too large for a certificate file$", refusal(padded(16 * 1024 * 1024)))

    local function jks(key_size)
      local entry = int32(1) .. ("\0"):rep(10) .. int32(key_size) .. ("k"):rep(key_size) .. int32(0)
      return store(write_private("large", "\254\237\254\237" .. int32(2) .. int32(1) .. entry .. ("h"):rep(20)))
    end
    assert.matches("wrong password", refusal(jks(64 * 1024)))
    assert.matches("truncated or damaged$", refusal(jks(64 * 1024 + 1)))
  end)

  it("have a limit on the number of certificates #once", function()
    made:openssl("x509 -in ca.pem -outform DER -out ca.der")
    local der = made:read("ca.der")
    local entry = int32(2) .. ("\0"):rep(10) .. int32(#der) .. der
    local jks = "\254\237\254\237" .. int32(1) .. int32(10001) .. entry:rep(10001)
    assert.matches("too many certificates: the limit is 10000$", refusal({ ca = write_private("many", jks) }))
  end)

  it("have limits on the nesting and the number of PKCS#12 entries", function()
    local function der(tag, content)
      return tag .. (#content < 128 and string.char(#content) or "\132" .. int32(#content)) .. content
    end
    local function typed(oid, content)
      return der("\48", der("\6", "\42\134\72\134\247\13\1" .. oid) .. der("\160", content))
    end
    local function pkcs12(bags)
      local safe = typed("\7\1", der("\4", der("\48", bags)))
      return store(write_private("bags", der("\48", "\2\1\3" .. typed("\7\1", der("\4", der("\48", safe))))))
    end
    local function nested(depth)
      return typed("\12\10\1\6", der("\48", depth > 1 and nested(depth - 1) or ""))
    end
    assert.matches("no .* found", refusal(pkcs12(nested(4))))
    assert.matches("the PKCS#12 file is damaged$", refusal(pkcs12(nested(5))))
    assert.matches("too many entries: the limit is 20000$", refusal(pkcs12(nested(1):rep(20001))))
  end)

  it("name the legacy provider if it is missing, and need it only for the older ciphers #once", function()
    if program.run({ "openssl", "list", "-providers", "-provider", "legacy" },
      { env = { OPENSSL_MODULES = made.directory } }).code == 0 then
      return pending("this OpenSSL has the legacy provider built in")
    end
    local result = program.run({ program.zklua(), "-e", ([[
      local core = require "zklua.core"
      assert(core.tls({ cert = %q, password = "secret" }) and core.tls({ cert = %q, password = "secret" }))
      print(select(2, core.tls({ cert = %q, password = "secret" })))
    ]]):format(made:file("rsa.jks"), made:file("rsa.p12"), made:file("legacy.p12")) },
    { env = { OPENSSL_MODULES = made.directory } })
    assert.matches("cannot decrypt pbeWithSHA1And40BitRC2-CBC without its legacy provider", result.stdout, 1, true)
  end)

  it("leave the older ciphers disabled in the host program #once", function()
    local result = program.run({ "luajit", "-e", ([[
      assert(require("zklua.core").tls({ cert = %q, password = "secret" }))
      local ffi = require "ffi"
      ffi.cdef "void *EVP_CIPHER_fetch(void *, const char *, const char *);"
      local fetch = ffi.load(pcall(ffi.load, "libssl.so.3") and "libssl.so.3" or "libssl.so.4").EVP_CIPHER_fetch
      print(fetch(nil, "RC2-40-CBC", nil) ~= nil, fetch(nil, "AES-128-CBC", nil) ~= nil)
    ]]):format(made:file("legacy.p12")) }, { env = { LUA_CPATH = program.build() .. "/luajit/?.so" } })
    assert.equal("false\ttrue\n", result.stdout .. result.stderr)
  end)

  describe("in a server and the command line #once", function()
    local server, port

    setup(function()
      port = apache.unused_port()
      server = zkserver.start({ config = {
        secureClientPort = port, secureClientPortAddress = "127.0.0.1",
        ["ssl.keyStore.location"] = made:file(write_private("live.jks", made:read("several.jks"))),
        ["ssl.keyStore.password"] = "secret", ["ssl.keyStore.type"] = "JKS",
        ["ssl.trustStore.location"] = made:file("trust-legacy.p12"), ["ssl.trustStore.password"] = "trusted",
      } })
    end)

    teardown(function()
      server:stop()
    end)

    local function s_client(...)
      return program.run({ "openssl", "s_client", "-connect", "127.0.0.1:" .. port, "-tls1_2", ... }).stdout
    end

    it("work with different passwords for the key store and the trust store", function()
      local result = program.run({ program.zklua(), "-s", "tls:localhost:" .. port, "whoami" }, { env = {
        ZKLUA_TLS_CERT = made:file("rsa.jks"), ZKLUA_TLS_PASSWORD = "secret",
        ZKLUA_TLS_CA = made:file("trust.jks"), ZKLUA_TLS_CA_PASSWORD = "trusted",
      } })
      assert.matches("x509:CN=rsa", result.stdout .. result.stderr, 1, true)
    end)

    it("offer a key of each type with its own chain, and are reloaded", function()
      assert.matches("0 s:CN ?= ?server\n.*1 s:CN ?= ?intermediate", s_client("-cipher", "aRSA"))
      assert.matches("0 s:CN ?= ?server\n +i:CN ?= ?root\n", s_client("-cipher", "aECDSA"))
      assert(os.rename(made:file(write_private("next", made:read("legacy.p12"))), made:file("live.jks")))
      assert(apache.wait_for(60, function() return s_client():find("0 s:CN ?= ?rsa\n") end))
    end)
  end)
end)
