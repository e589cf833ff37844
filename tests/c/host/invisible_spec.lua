local core = require "zklua.core"

describe("an invisible character", function()
  it("is named with its place", function()
    for text, found in pairs({
      ["/a "] = "ends with a space (U+0020)", [" /a"] = "starts with a space (U+0020)",
      ["/a /b"] = "contains a space (U+0020)", ["/a\r"] = "ends with a carriage return (U+000D)",
      ["/a\tb"] = "contains a tab (U+0009)", ["/a\0b"] = "contains a control character (U+0000)",
      ["/a\194\160b"] = "contains a no-break space (U+00A0)", ["/a\160"] = "ends with a no-break space (U+00A0)",
      ["\239\187\191/a"] = "starts with a byte-order mark (U+FEFF)",
      ["/é\226\128\139"] = "ends with a zero-width space (U+200B)",
      ["/a\226\128\141b"] = "contains a zero-width joiner (U+200D)",
      ["/中\227\128\128"] = "ends with an ideographic space (U+3000)",
      ["/a\243\160\128\160"] = "ends with a tag character (U+E0020)",
    }) do
      assert.equal(found, core.invisible(text, "/"))
    end
  end)

  it("is not found in ordinary text, in writing that needs joiners, or in other bytes", function()
    for _, text in ipairs({ "", "/two words", "/à/中文", "/می\226\128\140خواهم", "/❤\239\184\143", "/\226", "/\255" }) do
      assert.is_nil(core.invisible(text, "/"), text)
    end
  end)

  it("is no space, tab or line feed in free-form text", function()
    assert.is_nil(core.invisible(" a\tb\n"))
    assert.equal("contains a carriage return (U+000D)", core.invisible("a\r\n"))
  end)
end)
