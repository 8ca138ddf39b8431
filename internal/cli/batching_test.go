package cli

import (
	"fmt"
	"strings"
	"testing"
)

// Each case puts one rule out of reach, so the other must release the announcement.
func TestDevAnnouncesByTheConfiguredTimes(t *testing.T) {
	for cause, times := range map[string][2]int{"the linger ended": {1, 3_600_000}, "the maximum delay had passed": {3_600_000, 1}} {
		t.Run(cause, func(t *testing.T) {
			t.Setenv("ZKC_ISR_CHANGE_LINGER_MS", fmt.Sprint(times[0]))
			lines, end := runDev(t, "--admin", "0", "--set", "zkc.isr.change.check.ms=10", "--set", fmt.Sprint("zkc.isr.change.max.delay.ms=", times[1]))
			defer end()
			exportAsPrinted(t, nextMatch(t, lines, "^  export .*"))
			nextMatch(t, lines, "^Ready in ")
			printedBy(t, "topics", "create", "--topic", "t", "--replica-assignment", "1", "--yes")
			nextMatch(t, lines, "t-0: leader 1, ")
			printedBy(t, "zk", "create", "/admin/reassign_partitions", `{"version":1,"partitions":[{"topic":"t","partition":0,"replicas":[1,2]}]}`)
			if got := nextMatch(t, lines, `broker 1 announced .*`); got != "broker 1 announced 1 ISR change ("+cause+")" {
				t.Error(got)
			}
		})
	}
}

func TestFixtureWarnsOfBatchingTimesWithoutEffect(t *testing.T) {
	t.Parallel()
	for flags, warns := range map[string]bool{"": true, "--set inter.broker.protocol.version=2.6": false} {
		f := startFixtureProcess(t, "--brokers 1 --set zkc.isr.change.linger.ms=100 "+flags)
		if got := fmt.Sprint(f.fields["warnings"]); strings.Contains(got, "zkc.isr.change.linger.ms has no effect") != warns {
			t.Errorf("%q: the warnings are %s", flags, got)
		}
		f.end(t)
	}
}

func TestBadBatchingTimesAreRefused(t *testing.T) {
	for _, key := range []string{"zkc.isr.change.check.ms", "zkc.isr.change.linger.ms", "zkc.isr.change.max.delay.ms"} {
		for value, want := range map[string]string{"0": "at least 1", "-1": "at least 1", "5s": "without a unit", "2147483648": "32 bits"} {
			if said, code := tryConfig(t, "broker --ids 1", key+"="+value); code != 2 || !strings.Contains(said, "error: "+key+"=") || !strings.Contains(said, want) {
				t.Errorf("%s=%s: code %d, %s", key, value, code, said)
			}
		}
	}
}
