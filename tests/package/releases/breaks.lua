--- The examples of the last release that the current version breaks on purpose. Empty this list after each release.
--- A page stops at its first command that fails, so an entry also leaves the rest of that page untested.

---@class tests.Break
---@field example string  the page or script, as a path in the release
---@field case string  the full name of the release's test that runs it, as programs_spec.lua prints it
---@field step string  text of the upgrade step, which the changelog must have above the release's section

local function page(path, step)
  return { example = path, case = ("the commands of #once %s work as they stand"):format(path), step = step }
end

---@type tests.Break[]
return {
  page("docs/reference/api-0.1.md", "ZKLUA_API"),
  page("docs/reference/api-0.3.md", "ZKLUA_API"),
  page("docs/reference/api-0.4.md", "ZKLUA_API"),
  page("docs/reference/api-0.5.md", "ZKLUA_API"),
  page("docs/reference/api-0.6.md", "ZKLUA_API"),
}
