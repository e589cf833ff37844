require("package.releases.checks")("0.6")
