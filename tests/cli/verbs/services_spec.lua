local desks = require "support.shell"

describe("services", function()
  it("marks an instance that is out of service", function()
    local desk = desks.new()
    for id, status in pairs({ blue = "OUT_OF_SERVICE", green = "UP" }) do
      assert(desk.client:discovery("/s"):register("shop",
        { id = id, address = id, port = 80, payload = { metadata = { instance_status = status } } }))
    end
    assert.matches("2 instances, 1 out of service", desk:run("services"))
    local long = desk:run("services -l /s/shop")
    assert.matches("blue:80 (out of service)", long, 1, true)
    assert.not_matches("green:80 (out", long, 1, true)
    assert.matches('"enabled":false', desk:run("services --json"), 1, true)
  end)
end)
