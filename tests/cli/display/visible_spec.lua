local visible = require "zklua.cli.display.visible"

describe("text for a terminal", function()
  for _, case in ipairs({
    { "/app/x", "/app/x" },
    { "größe 日本語 🎉", "größe 日本語 🎉" },
    { "\27]0;mine\7\27[2J", "\\x1B]0;mine\\x07\\x1B[2J" },
    { "a\nb\tc\rd\127\0", "a\\nb\\tc\\rd\\x7F\\x00" },
    { "csi \194\155 31m", "csi \\u{9B} 31m" },
    { "gr\246\223e", "gr\\xF6\\xDFe" },
    { "half of ü: \195", "half of ü: \\xC3" },
    { "\192\175 \237\160\128 \244\144\128\128", "\\xC0\\xAF \\xED\\xA0\\x80 \\xF4\\x90\\x80\\x80" },
    { "user\226\128\174txt.exe", "user\\u{202E}txt.exe" },
    { "a\226\128\139b\239\187\191", "a\\u{200B}b\\u{FEFF}" },
    { "می\226\128\140خواهم", "می\226\128\140خواهم" }, -- a joiner that belongs to the word
    { "\226\128\246", "\\xE2\\x80\\xF6" },
  }) do
    it("shows " .. case[2], function()
      assert.equal(case[2], visible.line(case[1]))
    end)
  end

  it("keeps lines and tabs where there may be some", function()
    assert.equal("a\n\tb\n\\rc", visible.text("a\r\n\tb\n\rc"))
  end)

  it("lets through our colours, and no other sequence", function()
    local red, plain = visible.COLOURS.problem, visible.PLAIN
    assert.equal(red .. "no" .. plain .. "\\x1B[8m\\x1B[2J", visible.painted(red .. "no" .. plain .. "\27[8m\27[2J"))
  end)

  -- Any bytes: what remains is text without a control character.
  it("obeys nothing", function()
    for seed = 1, 200 do
      local bytes = {}
      for i = 1, 60 do
        bytes[i] = string.char((seed * 7919 + i * i * 31 + i * seed) % 256)
      end
      local shown = visible.line(table.concat(bytes))
      assert.is_nil(shown:find("%c"))
      assert.is_nil(shown:find("\194[\128-\159]"))
      assert.is_true(require("zklua.base.utf8").is_valid(shown))
    end
  end)

  it("is cut between two characters", function()
    local utf8 = require("zklua.base.utf8")
    for most, first in pairs({ [0] = "", "a", "a", "aß", "aß", "aß", "aß", "aß🎉", "aß🎉", [100] = "aß🎉" }) do
      assert.equal(first, utf8.first("aß🎉", most))
    end
    assert.equal("\128\128", utf8.first(("\128"):rep(9), 2))
  end)

  for text, width in pairs({
    [""] = 0, abc = 3, ["größe"] = 5, ["日本語"] = 6, ["e\204\129te\204\129"] = 3, ["🎉"] = 2, ["한글"] = 4,
    ["\27[1;31mred\27[0m"] = 3, ["שלום"] = 4, ["\240\160\128\128"] = 2,
    ["किताब"] = 5, ["\225\132\146\225\133\161\225\134\171"] = 2, ["a\255\195"] = 3, -- 한 as three letters
  }) do
    it(("takes %d columns for %s"):format(width, text), function()
      assert.equal(width, visible.width(text))
    end)
  end

  for _, case in ipairs({
    { "abcdef", 6, "abcdef" }, { "abcdef", 5, "abcd…" }, { "日本語", 5, "日本…" }, { "日本語", 4, "日…" },
    { "e\204\129te\204\129s", 3, "e\204\129t…" }, { "abc", 1, "…" },
    { "\27[36mabcdef\27[0m", 4, "\27[36mabc…\27[0m" },
  }) do
    it(("cuts %s to %d columns"):format(case[1], case[2]), function()
      assert.equal(case[3], visible.cut(case[1], case[2]))
    end)
  end
end)
