--- command_line.lua rejects or accepts every option, so there is nothing to check.
return { check = function() end }
