require("package.releases.checks")("1.2")
