--- Finds the times at which more holders were running than a recipe allows, for the simulations and the stress test.
local M = {}

---@class tests.Share  a part of what a recipe protects
---@field subject string
---@field weight integer|nil  default 1
---@field limit integer|nil  of the sum of the weights; default 1

---@class tests.Span  a time in which something ran under a hold
---@field hold any  spans of the same hold count once
---@field name string
---@field share tests.Share
---@field from number
---@field to number
---@field excused number[][]|nil  intervals { from, to } in which it does not count

local READERS = 1000

--- The share of a reader or a writer.
---@return tests.Share
function M.rwlock(subject, is_writer)
  return { subject = subject, weight = is_writer and READERS or 1, limit = READERS }
end

-- Adds what the excuses from the `first` on leave of the interval.
local function add_edges(edges, span, from, to, first)
  local excuse = span.excused and span.excused[first]
  if from < to and excuse then
    add_edges(edges, span, from, math.min(to, excuse[1]), first + 1)
    add_edges(edges, span, math.max(from, excuse[2]), to, first + 1)
  elseif from < to then
    edges[#edges + 1] = { time = from, span = span, step = 1 }
    edges[#edges + 1] = { time = to, span = span, step = -1 }
  end
end

-- The names of the running spans, if they are too many.
local function excess(running)
  local weights, names, sum, limit = {}, {}, 0, 1
  for span in pairs(running) do
    weights[span.hold] = math.max(weights[span.hold] or 0, span.share.weight or 1)
    names[#names + 1], limit = span.name, span.share.limit or 1
  end
  for _, weight in pairs(weights) do
    sum = sum + weight
  end
  table.sort(names)
  return sum > limit and table.concat(names, ", ")
end

local function sweep(subject, edges)
  table.sort(edges, function(a, b)
    return a.time < b.time or a.time == b.time and a.step < b.step
  end)
  local running, seconds, first = {}, 0, nil
  for i = 1, #edges - 1 do
    local edge = edges[i]
    running[edge.span] = edge.step > 0 or nil
    local names = edges[i + 1].time > edge.time and excess(running)
    if names then
      seconds = seconds + edges[i + 1].time - edge.time
      first = first or ("first at %.3f: %s"):format(edge.time, names)
    end
  end
  return first and ("overlap of %.3f s in %s, %s"):format(seconds, subject, first)
end

--- Returns a message for each subject that has an overlap.
---@param spans tests.Span[]
---@return string[]
function M.find(spans)
  local subjects, edges, found = {}, {}, {}
  for _, span in ipairs(spans) do
    local subject = span.share.subject
    if not edges[subject] then
      subjects[#subjects + 1], edges[subject] = subject, {}
    end
    add_edges(edges[subject], span, span.from, span.to, 1)
  end
  for _, subject in ipairs(subjects) do
    found[#found + 1] = sweep(subject, edges[subject])
  end
  return found
end

--- The interval in which a pause excuses a function that has not returned. After the pause the library holds the
--- function back for up to half of the session timeout, to ask the server, and then the function has its grace.
---@return number[]
function M.pause(from, to, session_timeout, grace)
  return { from, to + session_timeout / 2 + math.max(grace or 0, session_timeout / 10) }
end

return M
