--- Servers with the HTTP command `snapshot`, for its specs.
local files = require("support.file")
local json = require("zklua.base.json")
local program = require("support.program")
local uv = require("luv")
local visitor = require("support.visitor")
local zk = require("zklua")
local zkserver = require("support.zkserver")

local M = {}

M.PATH = "/commands/snapshot"
M.SUPER = { Authorization = "digest super:secret" }
M.SUPER_DIGEST = zk.acl.digest("super", "secret").id

--- Returns the error of a response, which must have this status and no snapshot.
function M.refusal(status, response)
  assert(response.status == status, ("expected status %d, got %d"):format(status, response.status))
  assert(response.headers["content-type"] == "application/json" and not response.headers.last_zxid)
  return assert(json.decode(response.body).error)
end

--- A temporary directory, in which `start` runs one server at a time.
function M.fixture()
  local self = { dir = assert(uv.fs_mkdtemp((os.getenv("TMPDIR") or "/tmp") .. "/zklua-backup-XXXXXX")) }

  function self.private(name, text)
    assert(uv.fs_chmod(files.write(self.dir .. "/" .. name, text), tonumber("600", 8)))
    return self.dir .. "/" .. name
  end

  function self.stop()
    local result
    if self.server then
      self.client:close()
      result = self.server:stop()
      self.server = nil
    end
    return result
  end

  --- `lines` override the defaults, and `options` are those of program.start.
  function self.start(lines, options)
    self.stop()
    local config = self.private("zoo.cfg", table.concat({ "dataDir=" .. self.dir .. "/data", "clientPort=0",
      "clientPortAddress=127.0.0.1", "admin.serverPort=0", "admin.serverAddress=127.0.0.1", "preAllocSize=64",
      "admin.snapshot.enabled=true", "admin.rateLimiterIntervalInMS=0",
      "DigestAuthenticationProvider.superDigest=" .. M.SUPER_DIGEST, lines or "" }, "\n") .. "\n")
    self.server = zkserver.serve({ program.zklua(), "server", config }, options)
    self.http = visitor.at(tonumber(self.server:logs("admin HTTP server listening at [%d.]+:(%d+)")))
    self.client = assert(zk.connect(self.server.connect_string, { auth = { { "digest", "super:secret" } } }))
  end

  function self.remove()
    self.stop()
    os.execute("rm -rf '" .. self.dir .. "'")
  end

  return self
end

return M
