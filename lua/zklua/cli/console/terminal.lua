--- Lines from the person at the terminal, and all that is written to it meanwhile.
---
--- While somebody types, GNU readline edits the line (src/main/modules/line_editor.c), or the terminal itself
--- where there is none. Whatever else is written then, by `print`, `io.write` or a file's `write`,
--- comes above the line, which is as it was afterwards. Between two lines the terminal is as a
--- program finds it: what runs may ask, or start an editor.
local line_editor = require "zklua.line_editor"
local uv = require "luv"
local visible = require "zklua.cli.display.visible"

local Terminal = {}
Terminal.__index = Terminal

local M = {}

local READ_SIZE = 65536
--- Seconds that a completion may take, while typing goes on. What comes later would surprise.
local PATIENCE = 2

---@class zklua.console.Handlers
---@field complete fun(before: string): zklua.shell.Found|nil  what could follow; may wait
---@field hint fun(line: string): string|nil  what is shown in grey behind the line
---@field resized fun()
---@field heed_signals fun(): boolean  deals with a Ctrl-C that the loop has not told yet

--- The terminal of this process. `editor` is nil where the terminal's own editing has to do, and
--- `reason` says why.
---@param runtime table
---@param screen zklua.display.Screen
---@param handlers zklua.console.Handlers
function M.new(runtime, screen, handlers)
  local term = os.getenv("TERM") or ""
  local self = setmetatable({
    runtime = runtime, screen = screen, handlers = handlers, event = runtime:event(),
    input = uv.new_poll(0), restore = uv.new_prepare(),
    resized = uv.new_signal(), resumed = uv.new_signal(),
    typed = "", -- and not yet read, where the terminal edits
    dumb = term == "" or term == "dumb",
  }, Terminal)
  if self.dumb then
    self.reason = "TERM is unset or dumb"
  else
    local ok, reason = line_editor.load()
    self.editor, self.reason = ok and line_editor or nil, reason
  end
  for _, handle in ipairs({ self.input, self.restore, self.resized, self.resumed }) do
    uv.unref(handle)
  end
  if self.editor then
    uv.signal_start(self.resized, "sigwinch", function()
      self:follow_size()
    end)
    uv.signal_start(self.resumed, "sigcont", self.editor.resumed)
  end
  self:take_output()
  return self
end

-- Output ---------------------------------------------------------------------

-- Takes the line off the screen until the loop is about to wait: one redrawing for all that is
-- written in a turn.
local function make_room(self)
  if self.hidden then
    return
  end
  self.hidden = true
  if self.editor then
    self.editor.hide()
  else
    self.write(io.stdout, self.dumb and "\n" or "\r\27[K")
  end
  uv.prepare_start(self.restore, function()
    self:put_back()
  end)
end

-- The line is there again, below what was written.
function Terminal:put_back()
  if not self.hidden then
    return
  end
  self.hidden = false
  uv.prepare_stop(self.restore)
  if not self.at_start then
    self.write(io.stdout, "\n")
  end
  if self.editor then
    self.editor.show()
    self:draw_hint()
  else
    self.write(io.stdout, self.prompt)
    io.stdout:flush()
  end
end

local function texts_of(...)
  local texts = {}
  for i = 1, select("#", ...) do
    texts[i] = tostring((select(i, ...)))
  end
  return texts
end

--- All that Lua writes passes here from now on.
function Terminal:take_output()
  local methods = getmetatable(io.stdout).__index
  local write, print_before, write_before = methods.write, print, io.write
  local is_ours = { [io.stdout] = true, [io.stderr] = uv.guess_handle(2) == "tty" or nil }
  self.write = write
  local function write_to(file, ...)
    if not self.reading or not is_ours[file] then
      return write(file, ...)
    end
    make_room(self)
    local text = table.concat(texts_of(...))
    self.at_start = text == "" and self.at_start or text:sub(-1) == "\n"
    io.stdout:flush() -- one after the other, whichever of the two it is
    write(file, text)
    return file:flush()
  end
  methods.write = write_to
  local write_stderr = self.runtime.write_stderr
  function self.runtime.write_stderr(text)
    if self.reading and is_ours[io.stderr] then
      write_to(io.stderr, text)
    else
      write_stderr(text)
    end
  end
  rawset(io, "write", function(...)
    return write_to(io.output(), ...)
  end)
  rawset(_G, "print", function(...)
    write_to(io.stdout, table.concat(texts_of(...), "\t"), "\n")
  end)
  self.give_output_back = function()
    methods.write, self.runtime.write_stderr = write, write_stderr
    rawset(io, "write", write_before)
    rawset(_G, "print", print_before)
  end
end

-- Input ----------------------------------------------------------------------

-- The line has ended: what came of it goes to whoever reads.
local function finish(self, kind, text)
  uv.poll_stop(self.input)
  self.reading = false
  self.result = { kind, text }
  self.event:set()
end

-- The first line of what the terminal has handed over.
local function next_typed(self)
  local line, rest = self.typed:match("^([^\n]*)\n(.*)$")
  if line then
    self.typed = rest
  end
  return line
end

-- What the terminal has edited itself comes when it is complete, or at the end of input.
local function read_plain(self)
  local bytes, problem, code = uv.fs_read(0, READ_SIZE, -1)
  if not bytes then
    if code ~= "EAGAIN" and code ~= "EINTR" then
      finish(self, "end", problem)
    end
    return
  end
  self.typed = self.typed .. bytes
  local line = next_typed(self)
  if line then
    finish(self, "line", line)
  elseif bytes == "" then
    finish(self, self.typed == "" and "end" or "line", self.typed)
    self.typed = ""
  end
end

-- Draws the line anew when the terminal has another size: on the signal, and before what was typed
-- since, which may be read first.
function Terminal:follow_size()
  local width = self.screen:size()
  if self.reading and width ~= self.width then
    self.width = width
    self.editor.resized()
    self.handlers.resized()
    self:draw_hint()
  end
end

local function read_edited(self)
  self:follow_size()
  local kind, text = self.editor.read()
  if kind == "line" or kind == "end" then
    finish(self, kind, text)
    return
  elseif kind == "tab" then
    self:complete()
  end
  self:draw_hint()
end

--- Waits for a line: "line" and its text; "end" when there will be no more; "interrupt" after
--- `interrupt`; or nil, message, CODE when the wait was ended.
---@param prompt string  with colours, if any
function Terminal:read(prompt)
  local line = next_typed(self)
  if line then
    return "line", line
  end
  self.prompt, self.reading, self.at_start, self.width = prompt, true, true, self.screen:size()
  if self.editor then
    io.stdout:flush()
    self.editor.start((M.unmeasured(prompt)))
  else
    self.write(io.stdout, prompt)
    io.stdout:flush()
  end
  uv.poll_start(self.input, "r", function(problem)
    if self.handlers.heed_signals() then
      return -- what can be read was typed behind a Ctrl-C
    end
    self:put_back()
    if problem then
      finish(self, "end", problem)
    elseif self.editor then
      read_edited(self)
    else
      read_plain(self)
    end
  end)
  local ok, message, code = self.event:wait()
  if not ok then
    self:drop()
    return nil, message, code
  end
  return self.result[1], self.result[2]
end

--- A prompt as readline wants it: told of what takes no columns.
function M.unmeasured(prompt)
  return prompt:gsub("\27%[[%d;]*m", "\1%0\2")
end

--- What is being typed; nil where that is not known, or nobody types.
---@return string|nil text
---@return integer|nil cursor  bytes before it
function Terminal:line()
  if self.editor and self.reading then
    return self.editor.line()
  end
end

--- Drops what was typed. `mark` stays on the screen behind it.
---@param mark string|nil
function Terminal:drop(mark)
  if self.reading then
    self:put_back()
    if self.editor then
      self.editor.stop(mark or "")
    else
      self.typed = ""
      self.write(io.stdout, "\n")
    end
    self.reading = false
    uv.poll_stop(self.input)
  end
end

--- Ctrl-C: whoever reads gets "interrupt", and what was typed, if anything.
---@param mark string  stays on the screen behind that
function Terminal:interrupt(mark)
  if self.reading then
    local line = self:line()
    self:drop(mark)
    finish(self, "interrupt", line ~= "" and line or nil)
  end
end

--- Another prompt before what is being typed.
function Terminal:set_prompt(prompt)
  if self.reading and prompt ~= self.prompt then
    self.prompt = prompt
    if self.editor then
      self.editor.prompt((M.unmeasured(prompt)))
      self:draw_hint()
    end
  end
end

--- The answer to a question of what runs now; nil at the end of input.
---@param question string
---@return string|nil
function Terminal:ask(question)
  line_editor.forget()
  self.write(io.stdout, question)
  io.stdout:flush()
  local answer, event = nil, self.runtime:event()
  uv.poll_start(self.input, "r", function()
    uv.poll_stop(self.input)
    answer = uv.fs_read(0, READ_SIZE, -1)
    event:set()
  end)
  event:wait()
  uv.poll_stop(self.input)
  return answer and answer:match("^([^\n]*)\n")
end

-- Hints and completion -------------------------------------------------------

--- Shows behind the cursor what could come next, if that is the end of the line, and as much of it as
--- its row has room for.
function Terminal:draw_hint()
  local line, cursor = self:line()
  if self.hidden or not line or cursor ~= #line or line:find("%c") then
    return
  end
  local hint = self.handlers.hint(line)
  if hint and hint ~= "" then
    local width = self.screen:size()
    local room = width - (visible.width(self.prompt) + visible.width(line)) % width - 1
    local text = visible.cut(hint, room)
    if room > 2 then
      self.editor.hint(text, visible.width(text))
    end
  end
end

--- TAB: what could follow is looked for while typing goes on. An answer to a line that is no more the
--- same is none.
function Terminal:complete()
  local line, cursor = self.editor.line()
  local runtime = self.runtime
  runtime:daemon(function()
    local _, found = runtime:timeout(PATIENCE, self.handlers.complete, line:sub(1, cursor))
    local present, at = self:line()
    if type(found) == "table" and present == line and at == cursor then
      local text, list = found:choose(self.screen)
      if text then
        self.editor.replace(cursor - found.from + 1, text)
      elseif list then
        print(list)
      end
      self:draw_hint()
    end
  end)
end

--- The terminal as it was.
function Terminal:close()
  self:drop()
  self.give_output_back()
  for _, handle in ipairs({ self.input, self.restore, self.resized, self.resumed }) do
    uv.close(handle)
  end
end

return M
