-- The README's figures and links. readme_spec.lua runs its commands.
local check = dofile("tools/check_docs.lua")

local README = check.read_file("README.md")

describe("the README #once", function()
  for _, page in ipairs({ "README.md", "docs/zh/README.md" }) do
    it("repeats the summary of the performance page in " .. page, function()
      local summary = check.read_file("docs/reference/performance.md"):match("\n## Summary\n(.-)\n## ")
        :gsub(" ±%d+%%", "")
      local rows = 0
      for figures in check.read_file(page):gmatch("\n|[^|\n]+(| [%d,.]+ | [%d,.]+ | %a[^|\n]+ | [%d.]+ |)") do
        assert.matches(figures, summary, 1, true)
        local own, other, ratio = figures:gsub(",", ""):match("^| (%S+) | (%S+) | .* | (%S+) |$")
        assert.equal(tonumber(("%.2g"):format(own / other)), tonumber(ratio), figures)
        rows = rows + 1
      end
      assert.equal(8, rows)
    end)
  end

  it("is right about the length of the textbook recipes", function()
    for _, name in ipairs({ "lock", "election", "queue", "barrier" }) do
      local _, lines = check.read_file("scripts/textbook/" .. name .. ".lua"):gsub("\n", "")
      assert.is_true(lines < tonumber(README:match("takes under (%d+) lines")), name)
    end
  end)

  it("names only files that exist", function()
    for name in README:gmatch("%]%(([%w_./-]+)%)") do
      local file = io.open(name)
      assert.truthy(file, name)
      file:close()
    end
  end)
end)
