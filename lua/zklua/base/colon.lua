--- `lock.acquire()` is written often where `lock:acquire()` is meant. The methods of a class say so
--- at the line that calls them, instead of failing somewhere inside for want of a self.
--- They also warn about arguments beyond their parameters.
local ignored = require "zklua.base.ignored"
local wrong = require "zklua.base.wrong"

---@param class table
---@param name string  what people call an object of it
---@param methods string[]|nil  default: all
---@param owner_of (fun(self: table): table)|nil  for objects in which ignored.lua finds no client or runtime
return function(class, name, methods, owner_of)
  local wanted = {}
  for key in pairs(class) do
    wanted[key] = not methods and type(key) == "string" and key:find("^%l") ~= nil
  end
  for _, key in ipairs(methods or {}) do
    wanted[key] = true
  end
  for key, method in pairs(class) do
    if wanted[key] and type(method) == "function" then
      local count = math.max(ignored.parameters(method) - 1, 0)
      -- With `...`, LuaJIT starts no trace here, and so never blacklists the code that all methods share.
      class[key] = function(self, ...)
        local a, b, c, d, e = ...
        if type(self) ~= "table" then
          wrong(("%s is a method: call it with a colon, as in %s:%s()"):format(key, name, key))
        elseif a and count < 1 or b and count < 2 or c and count < 3 or d or e then
          ignored.surplus(owner_of and owner_of(self) or self, name .. ":" .. key, count, ...)
        end
        return method(self, ...)
      end
    end
  end
end
