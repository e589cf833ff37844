--- Letters that many workers deliver: each is tried until it is delivered, and laid aside for a
--- person after some attempts. A worker that dies loses nothing.
local mailer = {}

local PATH = "/mail/outbox"

--- Puts a letter into the queue, once.
function mailer.send(c, letter)
  return c:queue(PATH):put(letter, { repeatable = true })
end

--- Delivers letters until none has come for `options.idle` seconds, and returns how many this
--- worker has delivered. deliver(text, item) returns true, or false and a reason, or raises.
function mailer.work(c, deliver, options)
  assert(type(deliver) == "function", "deliver must be a function")
  local count = 0
  local ok, message, code = c:queue(PATH):each(function(item)
    local delivered, reason = deliver(item.data, item)
    if not delivered then
      return nil, reason or "not delivered"
    end
    count = count + (item:valid() and 1 or 0) -- else another delivers it, too
  end, { tries = options.attempts or 3, wait = options.idle, pause = 0 })
  return ok and count, message, code
end

--- What was laid aside: { letter, ... }.
function mailer.laid_aside(c)
  local letters = {}
  for i, item in ipairs(assert(c:queue(PATH):failed())) do
    letters[i] = item.data
  end
  return letters
end

return mailer
