--- The examples of the last release that the current version breaks on purpose. Empty this list after each release.
--- A page stops at its first command that fails, so an entry also leaves the rest of that page untested.

---@class tests.Break
---@field example string  the page or script, as a path in the release
---@field case string  the full name of the release's test that runs it, as programs_spec.lua prints it
---@field step string  text of the upgrade step, which the changelog must have above the release's section

local function page(path, step)
  return { example = path, case = ("the commands of #once %s work as they stand"):format(path), step = step }
end

-- Its copy of nginx_file.lua reads the exit status of a failed zk.run.
local function nginx_upstream(case)
  return { example = "scripts/nginx_file.lua", case = "nginx_upstream.lua #once " .. case,
    step = "Copy `scripts/nginx_file.lua` again" }
end

---@type tests.Break[]
return {
  page("docs/reference/api-0.1.md", "ZKLUA_API"),
  page("docs/reference/api-0.3.md", "ZKLUA_API"),
  page("docs/reference/api-0.4.md", "ZKLUA_API"),
  page("docs/reference/api-0.5.md", "ZKLUA_API"),
  page("docs/reference/api-0.6.md", "ZKLUA_API"),
  { example = "docs/reference/api/concurrency.md", case = "the example at docs/reference/api/concurrency.md:496 runs",
    step = '`zk.run` returns `nil, message, "COMMANDFAILED", result`' }, -- it prints the fourth value too
  { example = "docs/developing/leader-election.md", step = "If the log says `zk.run did not start`",
    case = "the election guide's step-down code #once silently does not run without zk.shield" }, -- it now warns
  nginx_upstream("restores the old file if the new one makes the whole configuration invalid"),
  nginx_upstream("installs its file while the rest of the configuration is invalid, as when another upstream is "
    .. "missing"),
  nginx_upstream("leaves out an address that nginx rejects, and keeps the old file if that leaves none"),
}
