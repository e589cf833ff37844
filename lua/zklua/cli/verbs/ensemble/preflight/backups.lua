--- Reports backups with the HTTP command `snapshot` that work on Apache ZooKeeper 3.9 and would stop on zklua.
local M = {}

local KEY = "admin.snapshot.enabled"
local USE_SUPERUSER = "check that the backup job authenticates as a superuser "
  .. "(DigestAuthenticationProvider.superDigest); then --accept this setting"
local USE_OTHER = "check that the backup job authenticates as a superuser, or as a digest user, certificate or single "
  .. "address with all permissions on /; then --accept this setting"

---@param config zklua.preflight.Config
---@param scheme string
---@return boolean
local function accepts_scheme(config, scheme)
  for name in config.required_schemes:gmatch("[^,%s]+") do
    if name == scheme then
      return true
    end
  end
  return config.required_schemes == ""
end

--- Returns why zklua would refuse a request that Apache ZooKeeper accepts, and the advice; or nothing.
---@param survey zklua.preflight.Survey
---@param config zklua.preflight.Config
---@return string|nil, string|nil
local function find_obstacle(survey, config)
  if config.omits_admin then
    return "zklua opens no HTTP port by default", "add admin.enableServer=true to zoo.cfg"
  elseif config.skip_acl then
    return "with skipACL=yes, zklua gives a snapshot only to a superuser", USE_SUPERUSER
  end
  for _, entry in ipairs(survey.root_acl) do
    if entry.scheme ~= "sasl" then -- HTTP has no SASL
      if not entry.allows_snapshot then
        return ("Apache ZooKeeper gives a snapshot to any client with any permission on /, but zklua does not accept "
          .. "an entry of the scheme '%s' in that ACL"):format(entry.scheme),
          config.required_schemes == "" and USE_OTHER or USE_SUPERUSER
      elseif not accepts_scheme(config, entry.scheme) then
        return ("zklua requires the authentication schemes of clients (%s) for a snapshot too, and so refuses '%s' "
          .. "except from a superuser"):format(config.required_schemes, entry.scheme), USE_SUPERUSER
      end
    end
  end
end

---@param report zklua.preflight.Report
---@param survey zklua.preflight.Survey
---@param config zklua.preflight.Config
function M.check(report, survey, config)
  if config.has_admin and config.serves_snapshots then
    local obstacle, advice = find_obstacle(survey, config)
    if obstacle and advice then
      report:mark_differs(KEY, "backups with /commands/snapshot may stop: " .. obstacle, advice)
    end
  elseif config.has_admin and not report:find_applied(KEY) then
    report:add("warning", "http-backup", "Apache ZooKeeper 3.9 serves /commands/snapshot by default; zklua does not, "
      .. "so such backups would stop",
      ("add %s=true to zoo.cfg if backups use it, otherwise %s=false"):format(KEY, KEY))
  end
end

return M
