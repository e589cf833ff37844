require("package.releases.stored_checks")("1.2")
