# Counts tests and judges in the logs of scripts/test.sh, and names every skip with its reason.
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

# The output of go test -v. The last line that a test logs is the reason of its skip.
/^=== (RUN|CONT|NAME) / { test = $3 }
/^ +[^ :]+\.go:[0-9]+: / { reasons[test] = $0; sub(/^ +[^ ]+ /, "", reasons[test]) }
/^ *--- PASS: / { passed++ }
/^ *--- FAIL: / { failed++ }
/^ *--- SKIP: / { skip($3, reasons[$3]) }

# The verdicts of scripts/judges.sh.
/^--- .*: ok, / { passed++ }
/^--- .*: FAILED, / { failed++ }
/^--- .*: skipped, / { split(substr($0, 5), verdict, ": skipped, "); skip(verdict[1], verdict[2]) }

END {
  if (failed < steps) failed = steps
  printf "%d passed, %d failed, %d skipped\n", passed, failed, skipped
  exit failed > 0
}
