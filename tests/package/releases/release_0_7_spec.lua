require("package.releases.checks")("0.7")
