--- The text of messages is not part of the compatibility promise, but some specs and pages of a release quote it.
--- Each entry updates one quotation in the release's extracted copy. Only wording belongs here: a changed error code,
--- value, JSON key or exit status is a break, and is fixed in the product.
local files = require("support.file")

---@class tests.Rewording
---@field file string  relative to the root of the release
---@field old string  must occur exactly once in that file
---@field new string

local BARRIER = { file = "tests/scripts/scripts_spec.lua",
  old = "TIMEOUT: 1 of 2 parties", new = "TIMEOUT: only 1 of 2 parties" }

---@type table<string, tests.Rewording[]>
local BY_VERSION = {
  ["0.1"] = { BARRIER },
  ["0.3"] = {
    BARRIER,
    { file = "docs/how-to/configuration.md", old = "BADDATA: not published to /app/limits: the check refuses it",
      new = "BADDATA: cannot publish to /app/limits: rejected by the check function" },
    { file = "docs/how-to/undelete.md", old = "\n2 made\n", new = "\n2 created\n" },
  },
}

local M = {}

--- Updates the quotations in a fresh copy of a release. Raises if an entry does not match exactly once.
---@param version string
---@param root string  the directory of the copy
function M.apply(version, root)
  for _, entry in ipairs(BY_VERSION[version] or {}) do
    local path = root .. "/" .. entry.file
    local text, count = files.read(path):gsub(entry.old:gsub("%p", "%%%0"), (entry.new:gsub("%%", "%%%%")))
    if count ~= 1 then
      error(("tests/package/releases/wording.lua: expected %q once in %s of release %s, found it %d times")
        :format(entry.old, entry.file, version, count), 0)
    end
    files.write(path, text)
  end
end

return M
