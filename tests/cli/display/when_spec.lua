local duration = require "zklua.cli.display.duration"
local when = require "zklua.cli.display.when"

describe("for people", function()
  for _, case in ipairs({
    { -3600, "60 minutes ahead of the local clock" }, { -5, "now" }, { 0.4, "now" },
    { 1, "1 second ago" }, { 119, "119 seconds ago" },
    { 180, "3 minutes ago" }, { 7200, "2 hours ago" }, { 172800, "2 days ago" },
    { 86400 * 59, "59 days ago" }, { 86400 * 100, "3 months ago" }, { 86400 * 800, "2 years ago" },
  }) do
    it(("%g seconds back are %s"):format(case[1], case[2]), function()
      assert.equal(case[2], when.ago(1e12, 1e12 + case[1] * 1000))
    end)
  end

  for _, case in ipairs({
    { 0, "0 bytes" }, { 1, "1 byte" }, { 999, "999 bytes" }, { 1000, "1.0 KB" }, { 12345, "12.3 KB" },
    { 999999, "1.0 MB" }, { 5e9, "5.0 GB" }, { 5e15, "5000.0 TB" },
  }) do
    it(("%g bytes are %s"):format(case[1], case[2]), function()
      assert.equal(case[2], when.size(case[1]))
    end)
  end

  for number, text in pairs({ [0] = "0", [999] = "999", [1000] = "1,000", [1234567] = "1,234,567",
    [-123456] = "-123,456" }) do
    it("counts " .. text, function()
      assert.equal(text, when.count(number))
    end)
  end
end)

describe("a duration in an option", function()
  for text, seconds in pairs({ ["20h"] = 72000, ["5m"] = 300, ["1d"] = 86400, ["90"] = 90, ["1.5"] = 1.5,
    ["1h30m"] = 5400, ["250ms"] = 0.25, ["2w"] = 1209600, ["0"] = 0, ["1d 12h"] = 129600,
    ["5 minutes"] = 300, ["1 hour"] = 3600, ["2 days 10 sec"] = 172810, [" .5 hrs "] = 1800,
    ["1 month"] = 2592000, ["2years"] = 63072000, ["1.5" .. ("0"):rep(400)] = 1.5 }) do
    it("means seconds: " .. text:sub(1, 20), function()
      assert.equal(seconds, duration.read(text))
    end)
  end

  for _, text in ipairs({ "", "h", "5x", "-5m", "1h30", "0x10", "1e3", "5m!", "nan", "1 30m", "5.", "1.2.3s", "5hs",
    "5H", "5secondss", "5m\0" }) do
    it(("is refused: %q"):format(text), function()
      local seconds, message = duration.read(text)
      assert.is_nil(seconds)
      assert.equal(("invalid duration %q: expected seconds or units, such as 90, 15m, 12h or 1d12h"):format(text),
        message)
    end)
  end
end)
