---@meta
--- Members of exempt modules that new files use and that those modules' own annotations do not declare.

---@class zklua.Shell
---@field console table|nil  the console or batch that reads the lines
---@field endpoints fun(self: zklua.Shell): string[]|nil, string|nil, string|nil
---@field _client zklua.Client|nil
---@field note fun(self: zklua.Shell, text: string, is_problem: boolean|nil)
---@field warn fun(self: zklua.Shell, text: string|nil)
---@field emit fun(self: zklua.Shell, record: table, text: string|nil)

---@class zklua.display.Screen
---@field paint fun(self: zklua.display.Screen, meaning: string, text: string): string
