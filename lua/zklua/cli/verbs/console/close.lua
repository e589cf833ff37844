return {
  summary = "close the session; `connect` opens a new one",

  run = function(sh)
    if sh.console and not sh:only_says("close the session") then
      return sh.console:disconnect()
    end
    return true -- a line of its own ends its session anyway
  end,
}
