-- The guides for contributors have short table cells and working links. manual_size_spec.lua limits their length.
local files = require("support.file")
local mentions = dofile("tools/mentions.lua")

local GUIDES = { "CONTRIBUTING.md", "RELEASING.md", "bench/README.md", "lua/README.md", "packaging/README.md",
  "src/README.md", "tests/README.md", "tests/interop/membership/README.md", "tests/sim/README.md" }
local SHORT_PAGES = { "lua/library/README.md", "tools/README.md" }

local function words(text)
  return select(2, text:gsub("[^ \t\n]+", ""))
end

local function at_most(limit, count, what)
  assert(count <= limit, ("%s: %d words, and the limit is %d"):format(what, count, limit))
end

describe("the guides for contributors #once", function()
  it("have no table cell of more than 40 words", function()
    for _, page in ipairs(GUIDES) do
      for row in files.read(page):gmatch("\n(|[^\n]*)") do
        for cell in row:gmatch("[^|]+") do
          at_most(40, words(cell), page .. ":" .. cell)
        end
      end
    end
  end)

  it("have short pages on the API declarations and the tools, with working links", function()
    local problems = {}
    for _, page in ipairs(SHORT_PAGES) do
      at_most(250, words(files.read(page)), page)
      mentions.check_links(page, files.read(page), problems)
    end
    assert.equal("", table.concat(problems, "\n"))
  end)

  it("list every tool", function()
    local index = files.read("tools/README.md")
    for name in require("lfs").dir("tools") do
      assert.is_true(name:find("^[._%u]") ~= nil or index:find("`" .. name:gsub("%p", "%%%0") .. "/?`") ~= nil, name)
    end
  end)

  it("link only to files and headings that exist", function()
    local problems = {}
    for _, page in ipairs(GUIDES) do
      mentions.check_links(page, files.read(page), problems)
    end
    assert.equal("", table.concat(problems, "\n"))
  end)
end)
