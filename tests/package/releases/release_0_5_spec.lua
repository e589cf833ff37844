require("package.releases.stored_checks")("0.5")
