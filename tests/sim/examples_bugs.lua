--- Bugs to plant in the examples: { example, text, its replacement, the check's message, the first seed to try }.
local NO_LEASE = "(function(self, fn) local result = select(2, pcall(fn, self)) self:release() return true, result end)"

return {
  { "textbook/lock", "#before == 0", "#before <= 1", "overlap", 1 },
  { "textbook/lock", "held:with(increment)", NO_LEASE .. "(held, increment)", "overlap", 15 },
  { "textbook/lock", "tostring(count), {", '"1", {', "an increment was lost", 1 },
  { "textbook/election", "#before == 0", "#before <= 1", "overlap", 1 },
  { "textbook/election", "term:with(lead)", NO_LEASE .. "(term, lead)", "overlap", 15 },
  { "textbook/queue", "if deleted then", "if data then", "overlap", 1 },
  { "textbook/queue", "then return data, name end", "then code = 'NONODE' end", "an item was lost", 1 },
  { "textbook/barrier", "#before + 1 >=", "#before + 2 >=", "overlap", 1 },
  { "recipes/rate_limiter", "until zk.now() <= slot.to", "until true", "too fast", 5 },
  { "recipes/rate_limiter", "slot + 1000 / rate", "slot + 500 / rate", "too fast", 1 },
  { "recipes/two_phase_commit", "return c:get(path, { fresh = true })", "return value", "participants disagree", 4 },
  { "recipes/two_phase_commit", "is_complete and vote ~= nil", "true", "committed despite a refusal", 1 },
  { "recipes/ordered_jobs", "key and not oldest[key]", "key", "out of order", 1 },
  { "recipes/ordered_jobs", "#before > 0", "#before > 1", "overlap", 1 },
  { "recipes/ordered_jobs", "node:hold():with(", NO_LEASE .. "(node:hold(), ", "overlap", 31 },
}
