-- A process under a hold of the stress test: lua5.4 child.lua NAME SUBJECT LOG [stubborn]
--
-- It records that it is running, until it is killed or LOG is deleted.
local uv = require "luv"

local NAME, SUBJECT, LOG = arg[1], arg[2], arg[3]
local STEP_MS = 50

if arg[4] then
  uv.new_signal():start("sigterm", function() end)
end
local log = assert(uv.fs_open(LOG, uv.constants.O_WRONLY + uv.constants.O_APPEND, 0))
local token, began = os.getenv("ZKLUA_TOKEN"), uv.hrtime() / 1e9
while uv.fs_stat(LOG) do
  uv.fs_write(log, ("process %s %s %s %.6f %.6f\n"):format(NAME, SUBJECT, token, began, uv.hrtime() / 1e9))
  uv.sleep(STEP_MS)
end
