-- src/http: the requests of a connection, however they are cut; and what no two readers may read in two ways.
local http = require("zklua_testing").http

local HEAD_MAX, BODY_MAX = 1000, 100
local GET = "GET / HTTP/1.1\r\nHost: a\r\n\r\n"

local function new(...)
  return assert(http.new(HEAD_MAX, BODY_MAX, ...))
end

-- All whole requests, taken out.
local function take(requests)
  local taken = {}
  for request in requests.peek, requests do
    taken[#taken + 1] = request
    requests:pop()
  end
  return taken
end

-- A request that has these lines behind the first, and a body.
local function post(lines, body)
  return "POST / HTTP/1.1\r\nHost: a\r\n" .. lines .. "\r\n\r\n" .. (body or "")
end
local function chunks(text)
  return post("Transfer-Encoding: chunked", text)
end

-- bytes, then what is read in them: as peek gives it.
local GOOD = {
  { GET, { "GET", "/", "", true, "host", "a" } },
  { "GET /a%20b?c=d&e HTTP/1.1\r\nHOST: \t a:1 \t \r\nX-Empty:\r\nx: 1\r\nX: 2\r\n\r\n",
    { "GET", "/a%20b?c=d&e", "", true, "host", "a:1", "x-empty", "", "x", "1", "x", "2" } },
  { "\r\n\r\n" .. GET, { "GET", "/", "", true, "host", "a" } },
  { post("Content-Length: 3", "a\n\0"), { "POST", "/", "a\n\0", true, "host", "a", "content-length", "3" } },
  { chunks("3\r\nabc\r\n02;x=\"y\"\r\nde\r\n0\r\nHost: b\r\nX: y\r\n\r\n"),
    { "POST", "/", "abcde", true, "host", "a", "transfer-encoding", "chunked" } },
  { "HEAD / HTTP/1.0\r\nConnection: keep-alive\r\n\r\n", { "HEAD", "/", "", true, "connection", "keep-alive" } },
  -- Nobody has to take up such an offer.
  { "GET / HTTP/1.1\r\nHost: a\r\nConnection: Upgrade\r\nUpgrade: h2c\r\n\r\n",
    { "GET", "/", "", true, "host", "a", "connection", "Upgrade", "upgrade", "h2c" } },
  { "GET / HTTP/1.1\r\nHost: a\r\nConnection: close\r\n\r\n",
    { "GET", "/", "", false, "host", "a", "connection", "close" } },
  { "GET / HTTP/1.0\r\n\r\n", { "GET", "/", "", false } },
}

describe("the requests of a connection", function()
  it("are read whole, byte by byte, and cut anywhere", function()
    local all, wanted = "", {}
    for i, case in ipairs(GOOD) do
      for cut = 0, #case[1] do
        local requests = new()
        assert.equal(0, requests:feed(case[1]:sub(1, cut)))
        assert.equal(cut == #case[1], requests:peek() ~= nil)
        assert.equal(0, requests:feed(case[1]:sub(cut + 1)))
        assert.are.same({ case[2] }, take(requests))
      end
      if i < #GOOD then
        all, wanted[i] = all .. case[1], case[2]
      end
    end
    for size = 1, 50 do
      local requests = new()
      for at = 1, #all, size do
        assert.equal(0, requests:feed(all:sub(at, at + size - 1)))
      end
      assert.are.same(wanted, take(requests))
      assert.equal(0, requests:free().bytes)
    end
  end)

  it("end with one that says so", function()
    local requests = new()
    assert.equal(0, requests:feed("GET / HTTP/1.0\r\n\r\n" .. GET .. "\0\0"))
    assert.equal(0, requests:feed("\0"))
    assert.equal(1, #take(requests))
  end)

  it("have headers by name", function()
    local requests = new()
    requests:feed(GOOD[2][1])
    assert.equal("a:1", requests:header("host"))
    assert.equal("", requests:header("x-empty"))
    assert.equal("1", requests:header("x"))
    assert.is_nil(requests:header("y"))
  end)

  it("wait, but not too many of them", function()
    local requests = new()
    assert.equal(0, requests:feed(GET:rep(http.requests_max)))
    requests:pop()
    assert.equal(0, requests:feed(GET))
    assert.equal(503, requests:feed(GET))
    assert.equal(http.requests_max, #take(requests))
    assert.equal(503, requests:feed(GET)) -- for good
    assert.is_nil(requests:peek())
  end)

  -- What is filled up to the limit, or one byte beyond.
  for name, case in pairs({
    ["a target"] = { "GET /%s HTTP/1.1\r\nHost: a\r\n\r\n", "x" },
    ["a header"] = { "GET / HTTP/1.1\r\nHost: a%s\r\n\r\n", "x" },
    ["spaces"] = { "GET / HTTP/1.1\r\nHost:%sa\r\n\r\n", " " },
    ["headers"] = { "GET / HTTP/1.1\r\nHost: a\r\n%s\r\n", "x:\r\n" },
    ["empty lines"] = { "%sGET / HTTP/1.1\r\nHost: a\r\n\r\n", "\r\n" },
  }) do
    it("may not have too much of " .. name, function()
      for status, size in pairs({ [0] = HEAD_MAX, [431] = HEAD_MAX + 1 }) do
        local room = size - #case[1]:format("")
        local text = case[1]:format(case[2]:rep(math.floor(room / #case[2])))
        text = text:gsub("GET /", "GET /" .. ("x"):rep(room % #case[2]))
        assert.equal(size, #text)
        assert.equal(status, new():feed(text))
      end
    end)
  end

  it("may not have a first line without end", function()
    assert.equal(0, new():feed("GET /" .. ("x"):rep(HEAD_MAX - 5)))
    assert.equal(414, new():feed("GET /" .. ("x"):rep(HEAD_MAX - 4)))
  end)

  it("may not have too long a body", function()
    local full = ("x"):rep(BODY_MAX)
    for status, size in pairs({ [0] = BODY_MAX, [413] = BODY_MAX + 1 }) do
      assert.equal(status, new():feed(post("Content-Length: " .. size)))
      assert.equal(status, new():feed(chunks(("%x\r\n"):format(size) .. full .. "x"):sub(1, -2 + size - BODY_MAX)))
      assert.equal(status, new():feed(chunks(("1\r\nx\r\n"):rep(size))))
    end
    assert.equal(413, new():feed(post("Content-Length: 18446744073709551615")))
    assert.equal(413, new():feed(chunks("ffffffffffffffff\r\nx")))
  end)

  for name, case in pairs({
    ["two lengths"] = post("Content-Length: 1\r\nContent-Length: 1", "x"),
    ["two other lengths"] = post("Content-Length: 1\r\nContent-Length: 2", "xx"),
    ["a list of lengths"] = post("Content-Length: 1, 1", "x"),
    ["a length with a sign"] = post("Content-Length: +1", "x"),
    ["a length with a fraction"] = post("Content-Length: 1.0", "x"),
    ["a length in hex"] = post("Content-Length: 0x1", "x"),
    ["no length"] = post("Content-Length:", "x"),
    ["a length beyond 64 bits"] = post("Content-Length: 18446744073709551616"),
    ["a length, then chunks"] = post("Content-Length: 1\r\nTransfer-Encoding: chunked", "0\r\n\r\n"),
    ["chunks, then a length"] = post("Transfer-Encoding: chunked\r\nContent-Length: 1", "0\r\n\r\n"),
    ["an encoding that nobody knows"] = { 501, post("Transfer-Encoding: xchunked", "0\r\n\r\n") },
    ["an empty encoding, then a length"] = { 501, post("Transfer-Encoding:\r\nContent-Length: 1", "x") },
    ["packed chunks"] = { 501, post("Transfer-Encoding: gzip, chunked", "0\r\n\r\n") },
    ["chunks twice"] = post("Transfer-Encoding: chunked\r\nTransfer-Encoding: chunked", "0\r\n\r\n"),
    ["an encoding behind chunks"] = post("Transfer-Encoding: chunked, identity", "0\r\n\r\n"),
    ["an encoding in a header behind chunks"] =
      post("Transfer-Encoding: chunked\r\nTransfer-Encoding: identity", "0\r\n\r\n"),
    ["a chunk beyond 64 bits"] = chunks("10000000000000000\r\n"),
    ["a chunk of -1 bytes"] = chunks("-1\r\n"),
    ["a chunk of 0x1 bytes"] = chunks("0x1\r\nx\r\n"),
    ["a chunk that ends elsewhere"] = chunks("1\r\nxx\r\n"),
    ["chunks with a bare LF"] = chunks("1\nx\n0\n\n"),
    ["a bare LF behind the target"] = "GET / HTTP/1.1\nHost: a\r\n\r\n",
    ["a bare LF behind a header"] = post("X: y\nY: z"),
    ["a bare CR in a header"] = post("X: y\rY: z"),
    ["an end with a bare LF"] = "GET / HTTP/1.1\r\nHost: a\r\n\n",
    ["a line that goes on"] = post("X: y\r\n z"),
    ["a line that goes on with a tab"] = post("X: y\r\n\tz"),
    ["a line that begins later"] = post("X:\r\n y"),
    ["a first header that goes on"] = "GET / HTTP/1.1\r\n Host: a\r\n\r\n",
    ["a space before the colon"] = post("Transfer-Encoding : chunked", "0\r\n\r\n"),
    ["a tab before the colon"] = post("Content-Length\t: 1", "x"),
    ["no name"] = post(": x"),
    ["no colon"] = post("x"),
    ["a NUL in a header"] = post("X: y\0"),
    ["a NUL in a target"] = "GET /\0 HTTP/1.1\r\nHost: a\r\n\r\n",
    ["a space in a target"] = "GET /a b HTTP/1.1\r\nHost: a\r\n\r\n",
    ["no Host"] = "GET / HTTP/1.1\r\n\r\n",
    ["two Hosts"] = post("host: b"),
    ["a handshake of TLS"] = "\22\3\1\2\0\1\0\1\252\3\3",
    ["a handshake of ZooKeeper"] = "\0\0\0\45\0\0\0\0",
    ["a method that nobody knows"] = "XYZ / HTTP/1.1\r\n",
    ["a proxy's method"] = { 501, "CONNECT a:1 HTTP/1.1\r\nHost: a\r\n\r\n" },
    ["HTTP/2"] = { 505, "PRI * HTTP/2.0\r\n\r\nSM\r\n\r\n" },
    ["HTTP/0.9"] = { 505, "GET /\r\n\r\n" },
    ["HTTP/1.1 by another name"] = { 505, "GET / HTTP/1.10\r\n" },
  }) do
    it("may not have " .. name, function()
      local status, bytes = 400, case
      if type(case) == "table" then
        status, bytes = case[1], case[2]
      end
      local whole, cut, answer = new(), new(), 0
      assert.equal(status, whole:feed(GET .. bytes .. GET))
      for byte in bytes:gmatch(".") do
        answer = cut:feed(byte)
      end
      assert.equal(status, answer)
      assert.equal(1, #take(whole)) -- what came before has its answer
      assert.is_nil(cut:peek())
    end)
  end

  it("end when there is no memory, whatever is allocated then", function()
    local all = GOOD[2][1] .. GOOD[5][1] .. post("Content-Length: 9000", ("x"):rep(9000))
    assert.is_nil(http.new(HEAD_MAX, BODY_MAX, 1))
    local number, status = 1, nil
    repeat
      number = number + 1
      local requests = assert(http.new(HEAD_MAX, 9000, number))
      status = requests:feed(all)
      assert.equal(status == 0, #take(requests) == 3)
      assert.equal(0, requests:free().blocks)
    until status ~= 503
    assert.equal(0, status)
    assert.is_true(number > 4)
  end)
end)
