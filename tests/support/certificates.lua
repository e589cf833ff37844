--- Authorities and certificates for specs, made by `openssl` when they are asked for.
---
---   local made = certificates.new()                  a folder of its own; made:remove() at the end
---   made:issue("zk1", { hosts = "DNS:zk1" })         DIR/zk1.pem with the chain, DIR/zk1.key
---   made:file("ca.pem")                              the authority that has signed it
local files = require "support.file"
local uv = require "luv"

local M = {}

local Made = {}
Made.__index = Made

local CONFIG = [[
[ca]
default_ca = one
[one]
dir = %s
new_certs_dir = %s
database = %s/index-NAME
serial = %s/serial-NAME
default_md = sha256
policy = any
unique_subject = no
default_crl_days = 30
copy_extensions = none
[any]
countryName = optional
organizationName = optional
organizationalUnitName = optional
commonName = optional
[crl]
authorityKeyIdentifier = keyid
[req]
distinguished_name = none
[none]
[authority]
basicConstraints = critical,CA:true
keyUsage = keyCertSign,cRLSign
]]

--- Runs `openssl`, in the folder.
function Made:openssl(arguments)
  local pipe = assert(io.popen(("cd %s && { unset LD_PRELOAD; openssl %s; } 2>&1; echo =$?")
    :format(self.directory, arguments)))
  local said = pipe:read("*a")
  pipe:close()
  assert(said:find("=0\n$"), "openssl " .. arguments .. "\n" .. said)
end

function Made:file(name)
  return self.directory .. "/" .. name
end

function Made:write(name, bytes)
  return files.write(self:file(name), bytes)
end

function Made:read(name)
  return files.read(self:file(name))
end

-- The files that `openssl ca` needs to sign as NAME.
local function prepare_ca(self, name)
  self:write("index-" .. name, "")
  self:write("serial-" .. name, "1000\n")
  local config = CONFIG:format(self.directory, self.directory, self.directory, self.directory)
  self:write(name .. ".cnf", (config:gsub("NAME", name)))
end

--- One more authority: NAME.pem, NAME.key.
function Made:authority(name)
  prepare_ca(self, name)
  self:openssl(("req -x509 -config %s.cnf -extensions authority -newkey ec -pkeyopt ec_paramgen_curve:P-256 "
    .. "-nodes -keyout %s.key -out %s.pem -days 3650 -subj '/O=Specs/CN=%s'"):format(name, name, name, name))
end

local function moment(days)
  return os.date("!%Y%m%d%H%M%SZ", os.time() + math.floor(days * 86400))
end

--- A CA with chosen dates: NAME.pem, NAME.key.
---@param options table  from, to = days from now; by = its issuer (default: itself); renews = the CA whose subject and
---  key it has; subject = the CA whose subject alone it has
function Made:dated_authority(name, options)
  local by = options.by or name
  prepare_ca(self, name)
  local key = options.renews and "-key " .. self:write(name .. ".key", self:read(options.renews .. ".key"))
    or ("-newkey ec -pkeyopt ec_paramgen_curve:P-256 -nodes -keyout %s.key"):format(name)
  self:openssl(("req -new -config ca.cnf %s -out %s.csr -subj /O=Specs/CN=%s")
    :format(key, name, options.renews or options.subject or name))
  self:openssl(("ca -batch -config %s.cnf %s -keyfile %s.key -in %s.csr -notext -out %s.pem -extensions authority "
    .. "-startdate %s -enddate %s"):format(by, options.by and "-cert " .. by .. ".pem" or "-selfsign", by, name, name,
    moment(options.from), moment(options.to)))
end

--- A CRL of the CA `by`, as NAME.pem. `from` and `to` are days from now.
function Made:crl(name, by, from, to)
  self:openssl(("ca -config %s.cnf -cert %s.pem -keyfile %s.key -gencrl -out %s.pem -crl_lastupdate %s "
    .. "-crl_nextupdate %s -crlexts crl"):format(by, by, by, name, moment(from), moment(to)))
end

--- A certificate NAME.pem and its key NAME.key.
---@param options table|nil  hosts = "DNS:a,IP:127.0.0.1" (its subjectAltName), subject = "/CN=a", by = authority
---  (default "ca"; "itself"), from, to = days from now, usage = extendedKeyUsage, key = what `openssl req` takes
function Made:issue(name, options)
  options = options or {}
  local by, subject = options.by or "ca", options.subject or "/O=Specs/CN=" .. name
  local extensions = "basicConstraints=CA:false\n"
  if options.hosts then
    extensions = extensions .. "subjectAltName=" .. options.hosts .. "\n"
  end
  if options.usage then
    extensions = extensions .. "extendedKeyUsage=" .. options.usage .. "\n"
  end
  self:write(name .. ".ext", extensions)
  self:openssl(("req -new -config ca.cnf -utf8 %s -nodes -keyout %s.key -out %s.csr -subj '%s'")
    :format(options.key or "-newkey ec -pkeyopt ec_paramgen_curve:P-256", name, name, subject))
  if by == "itself" then
    self:openssl(("x509 -req -in %s.csr -signkey %s.key -days 30 -extfile %s.ext -out %s.pem")
      :format(name, name, name, name))
    return self
  end
  self:openssl(("ca -batch -config %s.cnf -preserveDN -cert %s.pem -keyfile %s.key -in %s.csr -notext -out %s.pem "
    .. "-extfile %s.ext -startdate %s -enddate %s"):format(by, by, by, name, name, name,
    moment(options.from or -1), moment(options.to or 30)))
  return self
end

--- Revokes a certificate of the CA `by` (default "ca"). BY.crl lists it, and so does each later `crl` of that CA.
function Made:revoke(name, by)
  local ca = ("ca -config BY.cnf -cert BY.pem -keyfile BY.key "):gsub("BY", by or "ca")
  self:openssl(ca .. ("-revoke %s.pem"):format(name))
  self:openssl(ca .. ("-gencrl -out %s.crl"):format(by or "ca"))
end

--- NAME.p12 with certificate, key and authority, as Apache's servers take it, too.
function Made:pkcs12(name, password)
  self:openssl(("pkcs12 -export -in %s.pem -inkey %s.key -certfile ca.pem -out %s.p12 -passout pass:%s")
    :format(name, name, name, password))
end

function Made:remove()
  os.execute("rm -rf '" .. self.directory .. "'")
end

--- A folder with an authority, "ca".
function M.new()
  local self = setmetatable({ directory = assert(uv.fs_mkdtemp("/tmp/zklua-tls.XXXXXX")) }, Made)
  self:authority("ca")
  return self
end

--- A folder with private copies of the stores in tests/c/tls/stores, which keytool wrote. It cannot issue certificates.
function M.keytool_stores()
  local self = setmetatable({ directory = assert(uv.fs_mkdtemp("/tmp/zklua-tls.XXXXXX")) }, Made)
  for name in uv.fs_scandir_next, assert(uv.fs_scandir("tests/c/tls/stores")) do
    assert(uv.fs_chmod(self:write(name, files.read("tests/c/tls/stores/" .. name)), tonumber("600", 8)))
  end
  return self
end

return M
