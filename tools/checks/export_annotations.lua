--- A lua-language-server plugin that widens the diagnostic `missing-local-export-doc`. The built-in one sees only
--- `M.name = local_function`. This one also reports a module without any annotation, and each untyped parameter of any
--- other exported function. It uses internals of the version that tools/setup pins.
local files = require("files")
local guide = require("parser.guide")
local vm = require("vm")

local DIAGNOSTIC = "core.diagnostics.missing-local-export-doc"
local built_in = require(DIAGNOSTIC)

--- Adds `node` to `reached`, with the values that it holds. A call may return any of its arguments.
---@param node table|nil
---@param reached table<table, boolean>
local function reach(node, reached)
  if not node or reached[node] then
    return
  end
  reached[node] = true
  local children = {}
  if node.type == "getlocal" then
    children = { node.node }
  elseif node.type == "local" then
    for _, use in ipairs(node.ref or {}) do
      reach(use.type == "setlocal" and use or use.next and guide.isAssign(use.next) and use.next or nil, reached)
    end
  elseif node.type == "table" then
    children = node
  elseif node.type == "call" then
    children = node.args or {}
  end
  for _, child in ipairs(children) do
    reach(child, reached)
  end
  reach(node.value or node.exp or node.vararg, reached)
end

--- The top-level functions that a module returns, or stores in a table as it does with the methods of a class.
---@param ast table
---@return table[]
local function exported_functions(ast)
  local reached, found = {}, {}
  for _, statement in ipairs(ast.returns) do
    for _, value in ipairs(statement) do
      reach(value, reached)
    end
  end
  guide.eachSourceType(ast, "function", function(node)
    local is_member = node.parent.type == "setfield" or node.parent.type == "setmethod"
    if (reached[node] or is_member) and guide.getParentFunction(node) == ast then
      found[#found + 1] = node
    end
  end)
  return found
end

--- Whether a parameter has a type, from its own annotation or from that of the function or its table.
---@param parameter table
---@param uri string
---@return boolean
local function is_typed(parameter, uri)
  for _, doc in ipairs(parameter.parent.parent.bindDocs or {}) do
    if doc.type == "doc.param" or doc.type == "doc.return" or doc.type == "doc.type" then
      return true -- `incomplete-signature-doc` reports what is missing
    end
  end
  local view = vm.getInfer(parameter):view(uri)
  return view ~= "any" and view ~= "unknown"
end

---@param ast table
---@return boolean
local function has_annotation(ast)
  for _, doc in ipairs(ast.docs) do
    if doc.type ~= "doc.comment" and doc.type ~= "doc.diagnostic" then
      return true
    end
  end
  return false
end

---@param uri string
---@param report fun(problem: table)
package.loaded[DIAGNOSTIC] = function(uri, report)
  built_in(uri, report)
  local ast = (files.getState(uri) or {}).ast
  local last = ast and ast[#ast]
  if not last or last.type ~= "return" or #last == 0 then
    return -- a script, not a module
  end
  if not has_annotation(ast) then
    report({ start = last.start, finish = last.finish,
      message = "The module has no annotation: annotate its functions, or its data with ---@type." })
  end
  for _, node in ipairs(exported_functions(ast)) do
    for _, parameter in ipairs(node.args or {}) do
      local name = parameter[1]
      if name ~= "self" and name ~= "_" and not is_typed(parameter, uri) then
        report({ start = parameter.start, finish = parameter.finish,
          message = ("The parameter `%s` of an exported function has no type: add ---@param."):format(name) })
      end
    end
  end
end
