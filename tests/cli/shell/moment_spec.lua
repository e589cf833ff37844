local moments = require "zklua.cli.shell.moment"
local uv = require "luv"

describe("a moment", function()
  local now = os.time({ year = 2026, month = 12, day = 23, hour = 15, min = 4, sec = 5 })

  local function ms(year, month, day, hour, min, sec)
    return os.time({ year = year, month = month, day = day, hour = hour, min = min or 0, sec = sec or 0 }) * 1000
  end

  for text, wanted in pairs({
    ["2026-12-20 10:42"] = ms(2026, 12, 20, 10, 42), ["2026-12-20T10:42:07"] = ms(2026, 12, 20, 10, 42, 7),
    ["2026-12-20"] = ms(2026, 12, 20, 0), ["10:42"] = ms(2026, 12, 23, 10, 42), ["9:05:01"] = ms(2026, 12, 23, 9, 5, 1),
    ["23:59"] = ms(2026, 12, 22, 23, 59), -- as somebody means it who types it after midnight
    ["yesterday 23:00"] = ms(2026, 12, 22, 23), yesterday = ms(2026, 12, 22, 0), ["today 8:00"] = ms(2026, 12, 23, 8),
    ["2h ago"] = (now - 7200) * 1000, ["-90"] = (now - 90) * 1000, ["1d12h"] = (now - 129600) * 1000,
    now = now * 1000, ["5 minutes ago"] = (now - 300) * 1000,
    ["2026-1-5 9:05"] = ms(2026, 1, 5, 9, 5), ["2026-12-20 3:15:07\226\128\175PM"] = ms(2026, 12, 20, 15, 15, 7),
    ["3:15 pm"] = ms(2026, 12, 22, 15, 15), ["12:30AM"] = ms(2026, 12, 23, 0, 30), ["12:00 pm"] = ms(2026, 12, 23, 12),
    ["Yesterday 10:42"] = ms(2026, 12, 22, 10, 42), ["yesterday 3:15 pm"] = ms(2026, 12, 22, 15, 15),
    [" 2026-12-20  10:42\r\n"] = ms(2026, 12, 20, 10, 42), ["10:42:07.250000000"] = ms(2026, 12, 23, 10, 42, 7) + 250,
    ["5 mins ago"] = (now - 300) * 1000, ["2 Hrs Ago"] = (now - 7200) * 1000, ["an hour ago"] = (now - 3600) * 1000,
    ["20 Dec 2026"] = ms(2026, 12, 20, 0), ["5 december 2026 10:42"] = ms(2026, 12, 5, 10, 42),
    ["1960-01-01T00:00Z"] = -315619200000, ["2026-12-20 13:42:07+03"] = 1797763327000, ["@1797763327"] = 1797763327000,
    ["20261220T104207Z"] = 1797763327000, ["2026-12-20 10:42 UTC"] = 1797763320000,
    -- as `date` prints it in the locales C, en_US and en_GB, and with -R; and as systemd and ctime do
    ["Sat Dec  5 10:42:07 UTC 2026"] = 1796467327000, ["Sat Dec  5 10:42:07 PM UTC 2026"] = 1796510527000,
    ["Sat 05 Dec 2026 10:42:07 PM UTC"] = 1796510527000, ["Sun, 20 Dec 2026 11:42:07 +0100"] = 1797763327000,
    ["Sun 2026-12-20 10:42:07 UTC"] = 1797763327000, ["Sat  5 Dec 10:42:07 UTC 2026"] = 1796467327000,
    ["Sat Dec  5 10:42:07 2026"] = ms(2026, 12, 5, 10, 42, 7),
    -- as `stat` prints it
    ["3 months ago"] = (now - 90 * 86400) * 1000, ["2 years ago"] = (now - 730 * 86400) * 1000,
    ["3 days ago  2026-12-20 10:42:07"] = ms(2026, 12, 20, 10, 42, 7), ['"mtime":1797763327250,'] = 1797763327250,
    ["Sun Dec 20 10:42:07 UTC 2026"] = 1797763327000, ["mtime = Sun Dec 20 18:42:07 GMT+08:00 2026"] = 1797763327000,
    -- as others write it: ZooKeeper's log, `date +%s`, and --json
    ["2026-12-20 10:42:07,250"] = ms(2026, 12, 20, 10, 42, 7) + 250, ["1797763327"] = 1797763327000,
    ["1797763327250"] = 1797763327250, ["1797763327.5"] = 1797763327500,
    -- with a zone of their own they are the same everywhere
    ["2026-12-20T10:42:07Z"] = 1797763327000, ["2026-12-20T12:42:07.250+02:00"] = 1797763327250,
    ["2026-12-20 05:12:07 -0530"] = 1797763327000, ["2024-02-29T00:00:00Z"] = 1709164800000,
  }) do
    it(("is %q"):format(text), function()
      assert.same({ ms = wanted }, moments.read(text, now))
    end)
  end

  it("is the zxid of a transaction", function()
    assert.same({ zxid = 0x100000002 }, moments.read("0x100000002"))
    assert.same({ zxid = 0x100000001 }, moments.read("before 0x100000002"))
  end)

  for _, text in ipairs({ "changed   3 days ago  2026-12-20 10:42:07  zxid 0x1a", "zxid 0x1a", "mZxid = 0x1a",
    "2026-12-20 10:42:07  0x1a", "2026-12-20 10:42:07 (0x1a)", '"mzxid":26', "zxid 26", "0X1A" }) do
    it(("is the zxid in %q"):format(text), function()
      assert.same({ zxid = 26 }, moments.read(text, now))
    end)
  end

  for text, reason in pairs({
    ["2026-11-31"] = "has days 1 to 30", ["2026-02-29 10:00Z"] = "days 1 to 28", ["30 Feb 2024"] = "days 1 to 29",
    ["1900-02-29"] = "days 1 to 28", ["Mon Dec 20 10:42:07 UTC 2026"] = "is a Sunday",
    ["2026-11-31 10:42:07 (0x1a)"] = "days 1 to 30", ["20261131T104207Z"] = "days 1 to 30",
    ["Mon 2026-12-20 10:42:07 UTC"] = "is a Sunday",
  }) do
    it(("rejects %q"):format(text), function()
      local moment, problem = moments.read(text, now)
      assert.is_nil(moment)
      assert.matches(reason, problem, 1, true)
    end)
  end

  it("follows daylight saving time, and reads back the dates of --compat", function()
    local zone = os.getenv("TZ")
    local function set_zone(name)
      assert(name and uv.os_setenv("TZ", name) or uv.os_unsetenv("TZ"))
      os.time({ year = 2000, month = 1, day = 1 }) -- makes the C library read TZ again
    end
    finally(function() set_zone(zone) end)
    set_zone("CET-1CEST,M3.5.0,M10.5.0/3")
    assert.matches("was skipped", select(2, moments.read("2026-03-29 02:30", now)))
    assert.matches("add +02:00 or +01:00", select(2, moments.read("2026-10-25 02:30", now)), 1, true)
    assert.matches("EST is not the local time zone", select(2, moments.read("2026-10-20 02:30 EST", now)))
    assert.same({ zxid = 26 }, moments.read("2026-10-25 02:30:00  zxid 0x1a", now))
    for _, name in ipairs({ "CET-1CEST,M3.5.0,M10.5.0/3", "<+0545>-5:45", "<-03>3", "MSK-3" }) do
      set_zone(name)
      for _, seconds in ipairs({ 1792888200, 1792891800, 1774747800, 1797763327 }) do -- 02:30 twice, and others
        assert.same({ ms = seconds * 1000 }, moments.read(os.date("%a %b %d %H:%M:%S %Z %Y", seconds), now))
      end
    end
  end)

  for _, text in ipairs({ "", "25:00", "10:61", "noon", "2026-12-20 noon", "0xg", "3", "10:00 CET", "tomorrow",
    "2026-12-20T10:00:00+2", "0x0", "0x7fffffffffffffff",
    "20261220", "17977633272501", "1 30m ago", "5M ago", "yesterday 2026-12-20",
    -- out of range
    "2026-11-00", "2026-11-32", "2025-20-12 10:42", "24:00", "13:15 pm", "0:15 am", "10:42:60",
    "2026-12-20 10:42+25:00", "2026-12-20 10:42+01:60",
    -- strptime alone would read these as another time
    "2026-12-20 10:42:071", "2026-12-201", "2026-12-41:42", "26-12-20", "20 Dec 26", "20-12-20 10:42", "10:4",
    "10:42.5", "2026122T104207", "+202-12-20", "10:42\0", "2026-12-20_10:42:07+0100_", "+2026-12-20",
    -- other formats
    "01/02/2026", "20.12.2026 10:42", "2026/12/20", "20/12/26", "December 20th, 2026", "Dec 24 10:42:07", "3pm",
    "3:15 p.m.", "10:42 yesterday", "yesterday at 9:00", "2026年12月20日",
    "2026-12-20 18:42:07 GMT+8" }) do
    it(("is not %q, and the way to write one is told"):format(text), function()
      local moment, problem = moments.read(text, now)
      assert.is_nil(moment)
      assert.matches("use 10:42", problem, 1, true)
    end)
  end

  it("has fractions of a second, so that what was just done is before it", function()
    assert.same({ ms = now * 1000 + 500 }, moments.read("now", now + 0.5))
    assert.same({ ms = now * 1000 - 59500 }, moments.read("1m ago", now + 0.5))
    assert.same({ ms = ms(2026, 12, 22, 23) }, moments.read("yesterday 23:00", now + 0.5))
    local clock = { uv.gettimeofday() }
    assert.is_true(moments.read("now").ms >= math.floor(clock[1] * 1000 + clock[2] / 1000))
  end)

  it("may have lost its quotes on its way", function()
    local verb = { options = { { "-t --at TIME", "" }, { "-s --stat", "" } } }
    for line, wanted in pairs({ ["/a --at yesterday 10:42"] = "/a|--at|yesterday 10:42", ["-t 2 hours ago /a"] =
      "-t|2 hours ago|/a", ["-t before 0x1a -s /a"] = "-t|before 0x1a|-s|/a", ["-t now /a"] = "-t|now|/a",
      ["-t 3:15 pm /a"] = "-t|3:15 pm|/a", ["-t 2026-11-30 25:00 /a"] = "-t|2026-11-30 25:00|/a",
      ["-t Sun Dec 20 10:42:07 UTC 2026 app"] = "-t|Sun Dec 20 10:42:07 UTC 2026|app",
      ["-t 10:42 test"] = "-t|10:42|test", ["-t 10:42 get"] = "-t|10:42|get",
      ["-t yesterday 2026-12-19"] = "-t|yesterday|2026-12-19", ["-t 10:42 7"] = "-t|10:42|7",
      ["-s yesterday 10:42"] = "-s|yesterday|10:42", ["/a --at"] = "/a|--at" }) do
      local list = {}
      for word in line:gmatch("%S+") do
        list[#list + 1] = word
      end
      assert.equal(wanted, table.concat(moments.words(list, verb), "|"))
    end
  end)

  it("is rejected without its quotes too, if only its first words have an accepted format", function()
    for _, line in ipairs({ "yesterday 3pm", "yesterday 3 PM", "yesterday at 9:00", "2026-12-20 10：42", "3:15 p.m.",
      "10:42 yesterday", "10:42 2026-12-20", "10:42 20.12.2026", "10:42 20 Dec 2026", "10:42 Dec 20, 2026",
      "2026-12-20 10:42 GMT+8", "2026-12-20 10:42 UTC +01:00" }) do
      local list = {}
      for word in line:gmatch("%S+") do
        list[#list + 1] = word
      end
      moments.join(list, 1)
      assert.matches("invalid time", select(2, moments.read(list[1], now)), 1, true)
    end
  end)

  it("is not yet to come", function()
    assert.matches("is in the future", select(2, moments.read("today 23:59", now)), 1, true)
  end)
end)
