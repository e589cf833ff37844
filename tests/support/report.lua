--- busted's output for tools/test: TAP, in which a skip has its reason alone.
--- busted's own TAP puts the place before a reason, or the names of the enclosing blocks.
return function(options)
  local handler
  -- Subscribed first, so that it runs before the TAP handler prints the line.
  require("busted").subscribe({ "test", "end" }, function(element, _, status)
    if status == "pending" then
      local skip = handler.pendings[#handler.pendings]
      skip.message = (skip.message or element.name):gsub("^%S+:%d+: ", "")
    end
    return nil, true
  end)
  handler = require("busted.outputHandlers.TAP")(options)
  return handler
end
