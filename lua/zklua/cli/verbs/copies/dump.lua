local copying = require "zklua.cli.trees.copying"

return {
  summary = "export a subtree as JSON Lines",
  arguments = { { "PATH", "the root of the subtree" }, { "FILE?", "the output file (default: standard output)" } },
  options = {
    { "-A --no-acl", "omit ACLs: nodes loaded from the dump get the open ACL" },
    { "-u --skip-unreadable", "skip and report subtrees that you may not read, then exit with status 1" },
  },
  details = [[
dump /app app.jsonl            the file appears only when it is complete
dump / | gzip > all.jsonl.gz   the system subtree /zookeeper is omitted

Format: the first line is a header, and the last line marks the dump as complete. Each other line
describes one node, as in {"data":"...","path":"/x","version":3}, with a path relative to PATH. Binary
data is stored in `data_base64`. `acl` is present unless the ACL is open, and an ephemeral node has
`ephemeral_owner`. Use `load` to import a dump.

A dump is not atomic: it may or may not include changes made while it runs.

An existing FILE is replaced only when the dump is complete, after confirmation or with --yes. It
keeps its mode, ACL and, if permitted, owner.

Special files: a file that cannot be replaced, such as one with hard links, is overwritten in place.
Devices and FIFOs are written directly. Symbolic links are followed, except another user's link in a
world-writable directory.

A new FILE gets mode 0600. A file that the shell creates with > follows the umask.]],

  run = function(sh, args)
    return copying.between(sh, sh:path(args.path), "@" .. (args.file or "-"), {
      no_acl = args.no_acl, skip_unreadable = args.skip_unreadable,
    })
  end,

  text = copying.text,
}
