--- Finds the TLS settings that have another effect than in Apache ZooKeeper 3.9 on Java 17. That depends on other
--- settings, and on which ports use TLS. src/tls/review.c does the same for certificates.
local M = {}

local CLIENT, QUORUM = "client-tls", "quorum-tls"
local PREFIXES = { [CLIENT] = "ssl.", [QUORUM] = "ssl.quorum." }
local VERSIONS = { "TLSv1", "TLSv1.1", "TLSv1.2", "TLSv1.3" }
local HANDSHAKE_TIMEOUT = 10000 -- ms

--- The settings of one kind of TLS port.
---@class zklua.preflight.TlsPort
---@field prefix string
---@field is_quorum boolean
---@field values table<string, string>  of all keys, without "zookeeper."
---@field unusable_ciphers string|nil

---@param text string|nil
---@param word string
---@return boolean
local function is(text, word)
  return text ~= nil and text:lower() == word
end

--- Returns the TLS versions in a list, and those that zklua accepts for it.
---@param list string
---@return string listed, string accepted
local function versions(list)
  local named, listed, accepted = {}, {}, {}
  for word in list:lower():gmatch("[^, ]+") do
    named[word] = true
  end
  for _, version in ipairs(VERSIONS) do
    listed[#listed + 1] = named[version:lower()] and version or nil
    accepted[#accepted + 1] = #listed > 0 and version or nil
  end
  return table.concat(listed, ","), table.concat(accepted, ",")
end

---@param list string
---@param apache string|nil  the versions that Apache ZooKeeper enables; nil: those in the list
---@return string|nil
local function compare_versions(list, apache)
  local listed, accepted = versions(list)
  if accepted:find("TLSv1.1", 1, true) then
    return ("zklua accepts %s, and without a list of cipher suites also weak keys and signatures; Java disables "
      .. "versions before TLSv1.2 by default. Remove those"):format(accepted)
  elseif (apache or listed) ~= accepted then
    return ("Apache ZooKeeper enables %s, and zklua %s: the oldest version is only a minimum")
      :format(apache or listed, accepted)
  end
  return nil
end

--- By key without its prefix. Each returns why the setting differs, or nil.
---@type table<string, fun(value: string, port: zklua.preflight.TlsPort): string|nil>
local PORT_KEYS = {
  enabledProtocols = function(value)
    return compare_versions(value)
  end,
  protocol = function(value, port)
    if port.values[port.prefix .. "enabledProtocols"] then
      return nil
    elseif not port.is_quorum and versions(value) == "" then
      return "Apache ZooKeeper fails every handshake unless this is a TLS version; zklua accepts TLSv1.2,TLSv1.3"
    end
    return compare_versions(value, port.is_quorum and is(value, "tlsv1.3") and "TLSv1.2,TLSv1.3" or nil)
  end,
  ciphersuites = function(value, port)
    local reasons = { port.unusable_ciphers and "zklua cannot use " .. port.unusable_ciphers }
    if not (value:find("%f[%w_]TLS_AES_") or value:find("%f[%w_]TLS_CHACHA20_")) then
      reasons[#reasons + 1] = "the list has no TLS 1.3 suite, which turns TLS 1.3 off in Apache ZooKeeper, while "
        .. "zklua accepts it with OpenSSL's default suites"
    end
    return reasons[1] and table.concat(reasons, "; ")
  end,
  clientHostnameVerification = function(value, port)
    if port.is_quorum or not is(value, "true") or is(port.values["ssl.clientAuth"], "none") then
      return nil
    end
    return "zklua requires the client's IP address in its certificate. Apache ZooKeeper 3.9.3 ignores this key, and "
      .. "later releases can also accept a host name"
  end,
  allowReverseDnsLookup = function(value, port)
    local checks_names = is(port.values["ssl.clientHostnameVerification"], "true")
    if port.is_quorum then
      checks_names = not is(port.values["ssl.quorum.hostnameVerification"], "false")
    end
    return is(value, "true") and checks_names
      and "zklua never uses reverse DNS, and rejects a certificate that matches its host only in that way" or nil
  end,
  handshakeDetectionTimeoutMillis = function(value, port)
    return port.is_quorum and is(port.values.portUnification, "true") and (tonumber(value) or 0) > HANDSHAKE_TIMEOUT
      and ("zklua closes a connection that is silent for %d ms"):format(HANDSHAKE_TIMEOUT) or nil
  end,
}

---@param value string
---@return string|nil
local function reloading(value)
  return not is(value, "true") and "zklua always reloads a key store or trust store that has changed" or nil
end

--- The same for the keys without such a prefix, by the kind of port that they concern.
---@type table<string, table<string, fun(value: string, port: zklua.preflight.TlsPort): string|nil>>
local OTHER_KEYS = {
  [CLIENT] = {
    ["client.certReload"] = reloading,
    ["client.portUnification"] = function(value, port)
      return is(value, "true") and not (port.values.serverCnxnFactory or ""):find("Netty", 1, true)
        and "Apache ZooKeeper ignores it without the Netty serverCnxnFactory; zklua accepts TLS on clientPort" or nil
    end,
    ["netty.server.outstandingHandshake.limit"] = function(value)
      return (tonumber(value) or 1) <= 0
        and "this means no limit in Apache ZooKeeper, and the default limit in zklua; set a positive number" or nil
    end,
  },
  [QUORUM] = {
    sslQuorumReloadCertFiles = reloading,
    ["fips-mode"] = function(value, port)
      return is(value, "true") and not is(port.values["ssl.quorum.hostnameVerification"], "false")
        and "in this mode Apache ZooKeeper before 3.9.6 does not check the host names of members, but zklua does; "
          .. "to turn that off, set ssl.quorum.hostnameVerification=false" or nil
    end,
  },
}

---@param setting zklua.preflight.Setting
---@return string
local function key_of(setting)
  return (setting.name:gsub("^zookeeper%.", ""))
end

--- Returns the setting that counts for each key. Of ignored ones, that is the one which Apache ZooKeeper reads.
---@param settings zklua.preflight.Setting[]
---@return table<string, zklua.preflight.Setting>
local function effective(settings)
  local found, ranks = {}, {}
  for _, setting in ipairs(settings) do
    local key, in_file = key_of(setting), setting.line > 0
    local is_read = in_file == (key == setting.name)
    local rank = setting.outcome ~= "ignored" and 3 or is_read and (in_file and 2 or 1)
    if rank and rank >= (ranks[key] or 0) then
      found[key], ranks[key] = setting, rank
    end
  end
  return found
end

--- Sets `difference` in each TLS setting that differs.
---@param installation zklua.preflight.Installation
function M.mark_differences(installation)
  local settings, values = effective(installation.settings), {}
  for key, setting in pairs(settings) do
    values[key] = setting.value ~= "" and setting.value or nil
  end
  for _, credential in ipairs(installation.credentials) do
    local prefix = PREFIXES[credential.check]
    local port = prefix and { prefix = prefix, is_quorum = credential.check == QUORUM, values = values,
      unusable_ciphers = credential.unusable_ciphers }
    for key, setting in pairs(port and settings or {}) do
      local compare = OTHER_KEYS[credential.check][key] or key:sub(1, #prefix) == prefix
        and PORT_KEYS[key:sub(#prefix + 1)]
      if compare and values[key] then
        setting.difference = compare(values[key], port) or setting.difference
      end
    end
  end
end

return M
