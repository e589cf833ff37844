--- A real KDC, of MIT's Kerberos, on loopback at a port of its own; and a folder with what belongs to its realm.
---
--- What is in this process learns of it by KRB5_CONFIG, up to `stop`.
local apache = require("support.apache")
local files = require("support.file")
local program = require("support.program")
local unpacked = require("support.unpacked")
local uv = require("luv")
local unpack = table.unpack or unpack

local M = {}

M.REALM = "ZKLUA.TEST"

local ROOT = unpacked.root("kerberos")

--- The directory of kinit.
M.BIN = ROOT .. "/usr/bin"


local Kdc = {}
Kdc.__index = Kdc

local function write(name, text)
  local file = assert(io.open(name, "wb"))
  assert(file:write(text))
  file:close()
end

--- The path of a file of this realm.
function Kdc:file(name)
  return self.directory .. "/" .. name
end

--- Runs a Kerberos program, given by the path that it has when it is installed.
function Kdc:run(command)
  local result = program.run({ ROOT .. command[1], unpack(command, 2) }, { env = self.env })
  assert(result.code == 0, table.concat(command, " ") .. ": " .. result.stdout .. result.stderr)
  return result.stdout
end

function Kdc:admin(query, realm)
  return self:run({ "/usr/sbin/kadmin.local", "-r", realm or M.REALM, "-q", query })
end

--- A principal with a random key, in the keytab NAME.keytab.
function Kdc:add(principal, name)
  local realm = principal:match("@(.*)")
  self:admin("addprinc -randkey " .. principal, realm)
  self:admin(("ktadd -k %s %s"):format(self:file(name .. ".keytab"), principal), realm)
  return self:file(name .. ".keytab")
end

--- Ends the KDC; then nobody answers at its port.
function Kdc:kill()
  if self.process then
    self.process:kill("sigkill")
    self.process:finish()
    self.process = nil
  end
end

--- It still has its port, and answers nobody. `go_on` ends that.
function Kdc:pause()
  self.process:kill("sigstop")
end

function Kdc:go_on()
  self.process:kill("sigcont")
end

function Kdc:stop()
  self:kill()
  for name, value in pairs(self.before) do
    if value then
      uv.os_setenv(name, value)
    else
      uv.os_unsetenv(name)
    end
  end
  os.execute("rm -rf '" .. self.directory .. "'")
end

function Kdc:start()
  self.process = program.start({ "setpriv", "--pdeathsig", "KILL", ROOT .. "/usr/sbin/krb5kdc", "-n",
    unpack(self.realms) }, { env = self.env })
  self.process:says("starting", "stderr")
end

--- One more realm, whose users this one trusts: a principal user@REALM has its keytab as others do.
function Kdc:trust(realm)
  local conf, name = self:file("krb5.conf"), self:file(realm)
  write(conf, files.read(conf) .. ("[realms]\n  %s = {\n    kdc = 127.0.0.1:%d\n  }\n"):format(realm, self.port))
  conf = self:file("kdc.conf")
  write(conf, files.read(conf) .. ("[realms]\n  %s = {\n    database_name = %s\n    key_stash_file = %s.stash\n  }\n")
    :format(realm, name, name))
  self:run({ "/usr/sbin/kdb5_util", "create", "-s", "-r", realm, "-P", "master" })
  for _, one in ipairs({ M.REALM, realm }) do
    self:admin(("addprinc -pw trust krbtgt/%s@%s"):format(M.REALM, realm), one)
  end
  self.realms = { "-r", M.REALM, "-r", realm }
  self:kill()
  self:start()
end

function M.new()
  local plugins = program.run({ "sh", "-c", 'printf %s "$0"/usr/lib/*/krb5/plugins/kdb', ROOT }).stdout
  local directory = assert(uv.fs_mkdtemp("/tmp/zklua-kdc.XXXXXX"))
  local port = apache.unused_port()
  local self = setmetatable({ directory = directory, port = port, before = {}, realms = { "-r", M.REALM } }, Kdc)
  write(self:file("krb5.conf"), ([[
[libdefaults]
  default_realm = %s
  dns_lookup_kdc = false
  dns_lookup_realm = false
  dns_canonicalize_hostname = false
  rdns = false
  default_ccache_name = FILE:%s/tickets
[realms]
  %s = {
    kdc = 127.0.0.1:%d
  }
[domain_realm]
  localhost = %s
]]):format(M.REALM, directory, M.REALM, port, M.REALM))
  write(self:file("kdc.conf"), ([[
[kdcdefaults]
  kdc_listen = 127.0.0.1:%d
  kdc_tcp_listen = 127.0.0.1:%d
[realms]
  %s = {
    database_name = %s/principal
    key_stash_file = %s/stash
  }
[dbmodules]
  db_module_dir = %s
[logging]
  kdc = FILE:%s/log
]]):format(port, port, M.REALM, directory, directory, plugins, directory))
  self.env = { KRB5_CONFIG = self:file("krb5.conf"), KRB5_KDC_PROFILE = self:file("kdc.conf") }
  for _, name in ipairs({ "KRB5_CONFIG", "KRB5CCNAME" }) do
    self.before[name] = uv.os_getenv(name) or false
  end
  uv.os_setenv("KRB5_CONFIG", self.env.KRB5_CONFIG)
  uv.os_unsetenv("KRB5CCNAME")
  self:run({ "/usr/sbin/kdb5_util", "create", "-s", "-r", M.REALM, "-P", "master" })
  self:start()
  return self
end

return M
