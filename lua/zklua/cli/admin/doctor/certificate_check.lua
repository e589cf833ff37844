--- Whether a certificate expires: of a server that was asked, and of one whose directory is looked at.
local limits = require "zklua.cli.admin.doctor.limits"

return {
  name = "certificate", fine = "the TLS certificate is not about to expire", needs = { "expires" },
  look = function(subject, tell)
    local left = subject.expires - os.time()
    if not subject.is_expiring then
      return
    end
    local day = os.date("!%Y-%m-%d %H:%M UTC", subject.expires)
    tell(left < limits.EXPIRES_NOW and "now" or "soon", left < 0
      and ("TLS certificate expired on %s: clients cannot connect with TLS"):format(day)
      or ("TLS certificate expires on %s: after that, clients cannot connect with TLS"):format(day),
      "renew the certificate and replace the file (ssl.keyStore.location or --cert); `zklua server` reloads it without "
      .. "a restart, Apache ZooKeeper usually needs one")
  end,
}
