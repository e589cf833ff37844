--- busted's output for tools/test: its TAP, with three corrections. They are subscribed first, so they run before the
--- TAP handler prints.
return function(options)
  local busted, handler = require("busted"), nil

  busted.subscribe({ "test", "end" }, function(element, _, status)
    io.write("\n") -- the case may have printed part of a line
    if status == "pending" then -- the reason alone, without the place or the names of the enclosing blocks
      local skip = handler.pendings[#handler.pendings]
      skip.message = (skip.message or element.name):gsub("^%S+:%d+: ", "")
    end
    return nil, true
  end)

  busted.subscribe({ "error" }, function() -- the handler needs a line, which a file that does not compile lacks
    local element = handler.errors[#handler.errors].element
    element.trace = element.trace or {}
    element.trace.short_src = element.trace.short_src or element.name
    element.trace.currentline = element.trace.currentline or 0
    return nil, true
  end)

  handler = require("busted.outputHandlers.TAP")(options)
  return handler
end
