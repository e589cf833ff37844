-- The written pages of the manual stay short, and describe today's product.
local files = require("support.file")
local releases = require("package.releases.list")

local WORDS_MAX = 47500
local GENERATED = { "/api%.md$", "/api%-resty%.md$", "/api%-sim%.md$", "/api/", "/commands%.md$", "/configuration%.md$",
  "/performance%.md$" }
local UPGRADE_PAGES = { "/rolling%-upgrade%.md$", "/api%-0%.%d+%.md$" }
-- What follows a quantity, such as "0.5 s" or "0.1 to 0.3 s".
local UNITS = { "^%s+m?s%f[%W]", "^m?s%f[%W]", "^%s+seconds", "^%s*%%", "^%s+[kKMG]i?B", "^%s+秒",
  "^%s+to%s+[%d.]+%s+m?s%f[%W]" }

local function matches_any(text, patterns)
  for _, pattern in ipairs(patterns) do
    if text:find(pattern) then
      return true
    end
  end
  return false
end

local function written_pages()
  local pipe, pages = assert(io.popen("find docs -name '*.md' | sort")), {}
  for path in pipe:lines() do
    pages[#pages + 1] = not (path:find("^docs/reference/") and matches_any(path, GENERATED)) and path or nil
  end
  pipe:close()
  return pages
end

-- The releases that `text` names. Code, table cells with only a number, and links to upgrade pages do not count.
local function named_releases(text)
  text = text:gsub("ZKLUA_API=([%d.]+)", "\1%1 "):gsub("%[[^%]]*%]%([^)]*api%-0%.[^)]*%)", "")
  local function keep_api(code)
    return code:match("\1[%d.]+ ") or ""
  end
  text = text:gsub("```.-```", keep_api):gsub("`[^`]*`", keep_api):gsub("| [%d.]+ %f[|]", "")
  local named = {}
  for number, after in text:gmatch("%f[%w.](%d[%d.]*)()") do
    for _, release in ipairs(releases) do
      if number:gsub("%.$", "") == release.version and not matches_any(text:sub(after, after + 30), UNITS) then
        named[#named + 1] = release.version
      end
    end
  end
  return named
end

describe("the written pages of the manual #once", function()
  it("have at most 47,500 words", function()
    local words = 0
    for _, page in ipairs(written_pages()) do
      words = words + select(2, files.read(page):gsub("[^ \t\n]+", ""))
    end
    assert(words > 0 and words <= WORDS_MAX,
      ("they have %d words: shorten them, and move corner cases to the API reference or the code"):format(words))
  end)

  it("name old releases only in the upgrade pages", function()
    local problems = {}
    for _, page in ipairs(written_pages()) do
      local named = matches_any(page, UPGRADE_PAGES) and {} or named_releases(files.read(page))
      problems[#problems + 1] = named[1] and page .. " names " .. table.concat(named, ", ") or nil
    end
    assert.equal("", table.concat(problems, "\n"))
  end)

  it("are searched for releases, not for quantities", function()
    assert.same({ "0.5", "0.6", "0.4" }, named_releases("zklua 0.5 or later, before 0.6. With `ZKLUA_API=0.4`, it"))
    assert.same({}, named_releases("0.5 s, 0.1 to 0.3 s, 10.0.0.1, `sleep(0.1)`, | 0.3 | [0.4](reference/api-0.4.md)"))
  end)
end)
