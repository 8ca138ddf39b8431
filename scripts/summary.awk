# Counts tests and judges in the logs of scripts/test.sh, and names every skip and failure with its reason.
# Failures come last, since a CI service may keep only the end of the output.
#
#   awk -v need=docker,java -v steps=0 -f scripts/summary.awk LOG...
#
# A skip whose reason names one of the parts in "need" counts as a failure. "steps" is the
# number of steps that failed: a build or lint fails without any failed test.
# Exit code 1 if anything failed.
function skip(name, reason,    i, n, parts) {
  n = split(need, parts, ",")
  for (i = 1; i <= n; i++) {
    if (parts[i] != "" && index(tolower(reason), parts[i])) {
      print "skipped although REQUIRE_REAL names it: " name " (" reason ")"
      failed++
      return
    }
  }
  print "skipped: " name " (" reason ")"
  skipped++
}

function fail(what) {
  failures = failures "failed: " substr(what, 1, 300) "\n"
  failed++
}

# The output of go test -v. The last line that a test logs is the reason of its skip.
/^=== (RUN|CONT|NAME) / { test = $3 }
/^ +[^ :]+\.go:[0-9]+: / { reasons[test] = $0; sub(/^ +[^ ]+ /, "", reasons[test]) }
/^ *--- PASS: / { passed++ }
/^ *--- FAIL: / { fail($3 ($3 in reasons ? " (" reasons[$3] ")" : "")) }
/^ *--- SKIP: / { skip($3, reasons[$3]) }

# The verdicts of scripts/judges.sh. The indented lines after one are the end of that judge's log.
in_verdict && /^    / { failures = failures substr($0, 1, 300) "\n"; next }
{ in_verdict = 0 }
/^--- .*: ok, / { passed++ }
/^--- .*: FAILED, / { fail(substr($0, 5)); in_verdict = 1 }
/^--- .*: skipped, / { split(substr($0, 5), verdict, ": skipped, "); skip(verdict[1], verdict[2]) }

END {
  if (failed < steps) failed = steps
  printf "%s", failures
  printf "%d passed, %d failed, %d skipped\n", passed, failed, skipped
  exit failed > 0
}
