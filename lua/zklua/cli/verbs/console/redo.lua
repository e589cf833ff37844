return {
  summary = "run a line from the console history again",
  runs_others = true,
  arguments = { { "NUMBER", "the line number that `history` shows" } },
  common = { { "--literal", only = { "as part of the repeated line", function() return false end } } },

  run = function(sh, args)
    local lines = sh.console and sh.console.history.lines or {}
    local line = lines[(tonumber(args.number) or -2) + 1]
    if not line then
      return nil, ("there is no line %s in the history"):format(args.number), "USAGE"
    elseif sh:only_says("run " .. line) then
      return true
    end
    sh:note(line)
    return sh.console:run(line)
  end,
}
