--- The dates at which TLS stops working, which a zklua server reports in `srvr` once they are near.
local limits = require "zklua.cli.admin.doctor.limits"

-- By port: its name, and who connects to it.
local PORTS = {
  client_port = { "the client port", "clients" },
  quorum = { "the quorum ports", "members" },
  admin = { "the admin HTTPS port", "HTTPS clients" },
}

-- By part: its name, and what to do.
local PARTS = {
  certificate = { "the TLS certificate", "renew it in the key store" },
  ca = { "a CA certificate", "renew it in the key store or trust store, or remove it if nothing uses it any more" },
  crl = { "a revocation list (CRL)", "put a new CRL into the trust store" },
}

return {
  name = "tls", fine = "no other certificate, CA or CRL in use is about to expire", needs = { "expiring" },
  ---@param subject { expiring: zklua.admin.TlsDate[]|{ is_rejected: true }, expires: number|false|nil }
  ---@param tell fun(severity: string, what: string, advice: string)
  look = function(subject, tell)
    if subject.expiring.is_rejected then
      tell("now", "the server rejects doctor's client certificate: it, a CA certificate or a CRL has expired",
        "check the certificate in ZKLUA_TLS_CERT, then renew the CA or CRL that the server log names")
    end
    for _, date in ipairs(subject.expiring) do
      local port, part, left = PORTS[date.port], PARTS[date.part], date.expires - os.time()
      -- The check "certificate" reports the one that the client port has presented.
      local is_reported = date.port == "client_port" and date.part == "certificate" and date.expires == subject.expires
      if port and part and not is_reported then
        tell(left < limits.EXPIRES_NOW and "now" or "soon", ("%s of %s %s on %s: %s%s cannot connect"):format(part[1],
          port[1], left < 0 and "expired" or "expires", os.date("!%Y-%m-%d %H:%M UTC", date.expires),
          left < 0 and "" or "after that, ", port[2] .. (date.part == "certificate" and "" or " that depend on it")),
          part[2] .. "; the server log names the entry and its file, and no restart is needed")
      end
    end
  end,
}
