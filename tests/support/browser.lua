--- A real Chromium without a window, for specs of what people see in one: opens addresses, types, clicks, and waits
--- for what is then shown. Debian's chromedriver leads it, which speaks the W3C's WebDriver: JSON over HTTP.
---
--- One browser serves all specs of a file, for it takes a second to start: `browser.start()` in `setup`. Calls block,
--- and turn no event loop. Nothing sleeps for a time that was guessed: what waits does so for something to be shown.
local cjson = require("cjson")
local http = require("socket.http")
local ltn12 = require("ltn12")
local mime = require("mime")
local ports = require("support.ports")
local program = require("support.program")
local uv = require("luv")

local M = {}

local LIMIT = 60 -- seconds; a spec that needs more has failed
local AXE = "build/npm/node_modules/axe-core/axe.min.js" -- tools/setup browser puts it there

-- Updates, accounts and the like would ask hosts of the internet. The pipe is what Chromium ends with when its driver
-- is killed.
local FLAGS = {
  "--headless=new", "--disable-gpu", "--disable-background-networking", "--disable-component-update",
  "--disable-sync", "--no-first-run", "--remote-debugging-pipe", "--force-color-profile=srgb",
}

-- What the protocol calls the keys that are no characters.
local KEYS = {
  Tab = 0xE004, Enter = 0xE007, Shift = 0xE008, Control = 0xE009, Alt = 0xE00A, Escape = 0xE00C, Space = 0x20,
  PageUp = 0xE00E, PageDown = 0xE00F, End = 0xE010, Home = 0xE011, Left = 0xE012, Up = 0xE013, Right = 0xE014,
  Down = 0xE015, Backspace = 0xE003, Delete = 0xE017,
}

-- The first element of a selector that is to be seen and has `text`, be it as its name for those who do not see.
local FIND = [[
  const [selector, text] = arguments;
  return [...document.querySelectorAll(selector)].find(one => one.checkVisibility() && (!text
    || one.innerText?.includes(text) || one.getAttribute("aria-label")?.includes(text) || one.title?.includes(text)
    || one.placeholder?.includes(text))) || null;]]

---@class tests.Browser
local Browser = {}
Browser.__index = Browser

local function ask(self, method, path, body)
  local parts = {}
  body = body and cjson.encode(body)
  local ok, status = http.request({
    method = method, url = self.driver .. path, source = body and ltn12.source.string(body),
    headers = { ["content-length"] = body and #body or 0, ["content-type"] = "application/json" },
    sink = ltn12.sink.table(parts),
  })
  assert(ok, "the driver does not answer: " .. tostring(status))
  local value = cjson.decode(table.concat(parts)).value
  if status ~= 200 then
    return nil, ("%s: %s"):format(value.error, value.message:match("[^\n]*"))
  end
  return value
end

local function must(self, method, path, body)
  local value, message = ask(self, method, path, body)
  return message and error(message, 3) or value
end

--- Starts one with an empty profile.
---@return tests.Browser
function M.start()
  local self = setmetatable({}, Browser)
  self.home = assert(uv.fs_mkdtemp((os.getenv("TMPDIR") or "/tmp") .. "/zklua-browser-XXXXXX"))
  self.process = program.start({ "setpriv", "--pdeathsig", "KILL", "chromedriver", "--port=" .. ports.reserve(1)[1] },
    { env = { HOME = self.home, XDG_CONFIG_HOME = false, XDG_CACHE_HOME = false } })
  self.driver = "http://127.0.0.1:" .. self.process:says("successfully on port (%d+)")
  local flags = { "--user-data-dir=" .. self.home .. "/profile" }
  for i, flag in ipairs(FLAGS) do
    flags[i + 1] = flag
  end
  if uv.getuid() == 0 then
    flags[#flags + 1] = "--no-sandbox" -- or it refuses to run as root
  end
  local session = must(self, "POST", "/session", { capabilities = { alwaysMatch = {
    ["goog:loggingPrefs"] = { browser = "ALL" }, ["goog:chromeOptions"] = { args = flags },
  } } })
  self.driver = self.driver .. "/session/" .. session.sessionId
  return self
end

--- Ends it, and removes its profile.
function Browser:stop()
  ask(self, "DELETE", "")
  self.process:kill("sigkill")
  self.process:finish()
  repeat -- a process of the browser can still be writing
    os.execute("rm -rf '" .. self.home .. "' 2>/dev/null")
  until not uv.fs_stat(self.home)
end

--- Goes to an address as if for the first time, and waits until it is loaded.
function Browser:open(address)
  must(self, "POST", "/url", { url = "about:blank" }) -- or where only the part behind # is another nothing is loaded
  must(self, "POST", "/url", { url = address })
end

function Browser:reload()
  must(self, "POST", "/refresh", {})
end

--- What the body of a JavaScript function returns, there; a promise is waited for. Its arguments are `arguments`.
function Browser:run(body, ...)
  local first = ... == nil and "" or ... -- an empty list would become an object of JSON
  return must(self, "POST", "/execute/sync", { script = body, args = { first, select(2, ...) } })
end

--- The same in the browser's own protocol, for what WebDriver does not know.
function Browser:command(name, parameters)
  return must(self, "POST", "/goog/cdp/execute", { cmd = name, params = parameters })
end

--- Waits until `condition()` answers something true, and returns it; raises with what is on the page when it does not.
function Browser:wait(what, condition)
  local began, pause_ms = uv.hrtime(), 5
  while true do
    local answer = condition()
    if answer and answer ~= cjson.null then
      return answer
    elseif (uv.hrtime() - began) / 1e9 > LIMIT then
      error(("%s: not there at %s\n%s\n%s"):format(what, self:run("return location.href"), self:text(),
        table.concat(self:complaints(), "\n")), 3)
    end
    uv.sleep(pause_ms)
    pause_ms = math.min(pause_ms * 2, 50)
  end
end

--- The text that is to be seen in the first element of a selector, or on the whole page.
---@return string
function Browser:text(selector)
  return self:run("return document.querySelector(arguments[0])?.innerText ?? ''", selector or "body")
end

--- Waits until that text matches `pattern`; returns its captures.
function Browser:shows(pattern, selector)
  return self:wait("waiting for " .. pattern, function()
    return self:text(selector):find(pattern)
  end) and self:text(selector):match(pattern)
end

--- Waits until it no longer does.
function Browser:hides(pattern, selector)
  self:wait("waiting for the end of " .. pattern, function()
    return not self:text(selector):find(pattern)
  end)
end

--- Clicks where a person would: on what is to be seen, in no shadow of something else, and has `text`.
function Browser:click(selector, text)
  local message
  self:wait(("clicking %s %s"):format(selector, text or ""), function()
    local element = self:run(FIND, selector, text or "")
    if element == cjson.null then
      return false
    end
    local _, id = next(element)
    _, message = ask(self, "POST", ("/element/%s/click"):format(id), {})
    return not message
  end)
end

--- Types: "Tab", "Shift+Tab", "Enter" and the like are keys, all else is text.
function Browser:type(...)
  local actions = {}
  local function key(kind, value)
    actions[#actions + 1] = { type = kind, value = value }
  end
  for _, word in ipairs({ ... }) do
    local held, last = word:match("^(%a+)%+(.+)$")
    held = KEYS[held] and utf8.char(KEYS[held])
    last = held and last or word
    if held then
      key("keyDown", held)
    end
    for _, code in utf8.codes(KEYS[last] and utf8.char(KEYS[last]) or last) do
      key("keyDown", utf8.char(code))
      key("keyUp", utf8.char(code))
    end
    if held then
      key("keyUp", held)
    end
  end
  must(self, "POST", "/actions", { actions = { { type = "key", id = "keyboard", actions = actions } } })
end

--- What has the focus, as it is told to who does not see: role and name, "button Save".
---@return string
function Browser:focus()
  local _, id = next(must(self, "GET", "/element/active"))
  return ("%s %s"):format(must(self, "GET", ("/element/%s/computedrole"):format(id)),
    (must(self, "GET", ("/element/%s/computedlabel"):format(id)):gsub(" +$", ""))) -- some versions keep a space
end

--- Opens a tab, and goes there; or goes to one that is there.
---@param tab string|nil
---@return string tab  that it was in before
function Browser:tab(tab)
  local before = ask(self, "GET", "/window") -- nil: it is closed
  must(self, "POST", "/window", { handle = tab or must(self, "POST", "/window/new", { type = "tab" }).handle })
  return before
end

function Browser:close_tab()
  self:tab(must(self, "DELETE", "/window")[1])
end

--- How it looks from now on. options: dark, width, height, scale (points of the picture for one of the page).
function Browser:look(options)
  self:command("Emulation.setEmulatedMedia", { features = {
    { name = "prefers-color-scheme", value = options.dark and "dark" or "light" },
    { name = "prefers-reduced-motion", value = "reduce" },
  } })
  self:command("Emulation.setScrollbarsHidden", { hidden = true }) -- as where nobody has a mouse
  self:command("Emulation.setDeviceMetricsOverride", { width = options.width or 1200, height = options.height or 800,
    deviceScaleFactor = options.scale or 1, mobile = false })
end

--- A picture of it, as bytes.
---@param format "png"|"webp"
---@return string
function Browser:picture(format)
  return (mime.unb64(self:command("Page.captureScreenshot", { format = format }).data))
end

--- What the browser's console has said since the last call that is no mere note: errors, warnings, what was refused.
---@return string[]
function Browser:complaints()
  local list = {}
  for _, entry in ipairs(must(self, "POST", "/se/log", { type = "browser" })) do
    if entry.level == "SEVERE" or entry.level == "WARNING" then
      list[#list + 1] = entry.message
    end
  end
  return list
end

--- What axe, a checker of accessibility, finds wrong on the page as it is: contrast, roles, names, order.
---@return string[]
function Browser:audit()
  local file = assert(io.open(AXE, "rb"), AXE .. " is missing: tools/setup browser")
  local source = file:read("*a")
  file:close()
  return self:run(source .. [[
    ;return axe.run(document, { resultTypes: ["violations"] }).then(found => found.violations.flatMap(one =>
      one.nodes.map(node => `${one.id}: ${node.html.slice(0, 200)}: ${node.failureSummary.replace(/\s+/g, " ")}`)))]])
end

return M
