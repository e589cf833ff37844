--- Refuses the values of ZKLUA_API that selected the behaviour of a release before 1.0. A program that sets one would
--- otherwise change its meaning without notice. Every later value means the current behaviour.

---@return string|nil problem
return function()
  local value = os.getenv("ZKLUA_API") or ""
  if value ~= "" and not value:find("^[1-9][%d.]*%s*$") then
    return ("ZKLUA_API=%q is not supported: expected a release from 1.0 on, such as 1.2. Update an older program as "
      .. '"Programs that set ZKLUA_API" in docs/operating/upgrading.md describes, then unset the variable')
      :format(value)
  end
end
