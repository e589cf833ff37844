--- The connections between a follower from tests/binding/leading.c and a scripted leader (support/leader.lua).
local M = {}

--- Connects the member's dials, and passes bytes both ways once.
---@param peers table  the open connections, at first empty
function M.exchange(member, leader, peers)
  for channel, to_quorum in member.dial, member do
    peers[#peers + 1] = { channel = channel, script = to_quorum and leader:accept() or leader:accept_elector() }
  end
  for i = #peers, 1, -1 do
    local peer = peers[i]
    local bytes, ends = member:output(peer.channel)
    if ends then
      member:closed(table.remove(peers, i).channel)
    elseif bytes then
      peer.script:feed(bytes)
      member:feed(peer.channel, peer.script:take())
    end
  end
end

return M
