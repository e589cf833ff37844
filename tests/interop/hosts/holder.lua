--- Holds /lock until its function is interrupted, and then steps down until /finish exists. It runs in every host.
---@param zk table
---@param c zklua.Client
---@param say fun(line: string)
---@param grace number|nil
return function(zk, c, say, grace)
  local _, _, result = c:lock("/lock"):with({ timeout = 60, grace = grace }, function(held)
    assert(c:create("/session", "", { ephemeral = true, timeout = 60 }))
    say("holding")
    local _, _, code = zk.sleep(600)
    say(("got %s with %.3f s left"):format(code, held:valid_until() - zk.now()))
    zk.shield(function()
      repeat
        zk.sleep(0.05)
      until c:exists("/finish")
      say("fenced write: " .. (select(3, held:set("/finish", "", { timeout = 60 })) or "ok"))
    end)
  end)
  say("returned " .. tostring(result))
  zk.sleep(600) -- the end of a request or a program would release the lock too
end
