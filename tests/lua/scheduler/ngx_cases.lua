--- The contract's cases, run by a handler in nginx.
local contract = require("lua.scheduler.contract")
local run = require("lua.scheduler.run")
local schedulers = require("zklua.scheduler.ngx")

-- nginx does not listen for a program. The spec does, at a port that it tells whoever connects to `control`;
-- until that one hangs up.
local function listen(control)
  local socket = ngx.socket.tcp()
  assert(socket:connect("127.0.0.1", control))
  return tonumber(assert(socket:receive("*l"))), function()
    assert(socket:send("close\n"))
    assert(socket:receive("*l"))
    socket:close()
  end
end

--- Runs the case whose number is `wanted`; raises what it raises.
return function(wanted, control)
  local count, case = 0, nil
  contract(function(_, fn)
    fn()
  end, function(_, fn)
    count = count + 1
    case = count == wanted and fn or case
  end, require("luassert"), {
    name = "ngx", last_words = false, make = schedulers.new, run = run,
    listen = function()
      return listen(control)
    end,
  })
  case()
end
