# Converts the output of "zkcontroller ... --help" to a man page.
# Environment: PAGE (its name), SUMMARY, PARENT (a page, or empty), VERSION.
function roff(s) {
  gsub(/\\/, "\\e", s); gsub(/-/, "\\-", s); gsub(/'/, "\\(aq", s)
  return "\\&" s
}
function verbatim(on) {
  if (on != unfilled) print (on ? ".nf" : ".fi")
  unfilled = on
}
function begin(name) { verbatim(0); section = name; print ".SH " name }
BEGIN {
  page = ENVIRON["PAGE"]; section = "NAME"; unfilled = 0
  title["Usage:"] = "USAGE"; title["Examples:"] = "EXAMPLES"
  title["Commands:"] = "COMMANDS"; title["Flags:"] = "OPTIONS"; title["More help:"] = "MORE HELP"
  printf ".TH %s 1 \"\" \"%s\" \" \"\n.nh\n.ad l\n", toupper(page), ENVIRON["VERSION"]
  printf ".SH NAME\n%s \\- %s\n", page, roff(ENVIRON["SUMMARY"])
}
NR == 1 { next }
$0 in title { begin(title[$0]); next }
/^(Commands to .*|Other commands):$/ { sub(/:$/, ""); begin(toupper($0)); next }
/^Shared flags/ { begin("SHARED FLAGS"); print "See\n.BR zkcontroller\\-flags (1).\n.PP"; next }
/^[^ ]/ && section ~ /NAME|EXAMPLES/ { begin("DESCRIPTION") }
/^$/ { print ".PP"; next }
section ~ /COMMANDS/ && match($0, /^  [a-z-]+/) {
  print ".TP\n.BR " roff(page "-" $1) " (1)"
  $0 = substr($0, RLENGTH + 1)
}
section ~ /OPTIONS/ && match($0, /^  (-., |    )--[^ ]+( [^ ]+)*/) {
  flag = substr($0, 1, RLENGTH); $0 = substr($0, RLENGTH + 1)
  sub(/^ +/, "", flag)
  print ".TP\n.B " roff(flag)
}
section ~ /OPTIONS|COMMANDS/ { sub(/^ +/, "") }
$0 != "" { verbatim($0 ~ /^[ \t]/); sub(/^  /, ""); print roff($0) }
END {
  verbatim(0)
  if (ENVIRON["PARENT"] != "") print ".SH SEE ALSO\n.BR " roff(ENVIRON["PARENT"]) " (1)"
}
