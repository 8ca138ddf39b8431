package sim

// The search tries every order of a few faults, where TestSimulation draws many faults at random. It runs the real
// controller, outside the brokers and with its witness and its guard against lost disks, on one partition with two
// replicas. Producers write with acks=all whenever they can.
//
// A path is a list of actions: faults, repairs and the passing of time. Between two actions the cluster takes steps in
// a fixed order until it is at rest. An action may also come early, before any of those steps, which counts as one more
// fault. Only faults are limited, so repairs and waits are tried in every order too. The search ends because it does
// not continue from a state whose fingerprint it has seen. A controller cannot be copied, so each path is played from
// the start.
//
// No step may violate an invariant of the checker, or erase the last copy of an acknowledged record unless there has
// been an unclean election. Repairs lead from every state to one in which everything runs, and there the partition
// must recover.
//
// The search knows only its own actions and brokers, so it replaces no test on real ones. It does not cover:
//   - more brokers, partitions or controllers, or a reassignment that adds a replica or is canceled;
//   - a controller that dies or is interrupted within an event, and errors from ZooKeeper;
//   - brokers that run without ZooKeeper, shut down cleanly, deny a question or lose only the end of a log;
//   - package dedicated, which asks the brokers and judges their answers;
//   - other orders of steps, and states that the fingerprint takes for the same.

import (
	"flag"
	"fmt"
	"reflect"
	"slices"
	"strings"
	"testing"

	"github.com/zkcontroller/zkcontroller/internal/tests/sampling"
	"github.com/zkcontroller/zkcontroller/kafka"
)

var (
	searchFaultsFlag = flag.Int("search.faults", 0, "how many faults TestEveryOrderOfFaults combines in every mode, instead of two or three")
	searchPathFlag   = flag.String("search.path", "", "TestEveryOrderOfFaults plays only this path, and prints its transcript")
)

// mainSearchMode gets the most faults without TEST_FULL. Its paths include all of those without a lost disk.
var mainSearchMode = searchMode{name: "lost-disks-3.9", version: kafka.V3_9IV0, guard: true, lostDisks: true}

// In 2.4, leaders write the ISR to ZooKeeper themselves, so a cut link does not stop them. In 2.8, they send
// version 0 of AlterPartition, which has rules of its own.
var searchModes = []searchMode{
	mainSearchMode,
	{name: "lost-disks-2.8", version: kafka.V2_8IV1, guard: true, lostDisks: true},
	{name: "lost-disks-2.4", version: kafka.V2_4IV1, guard: true, lostDisks: true},
	{name: "no-guard-3.9", version: kafka.V3_9IV0},
	{name: "no-guard-2.4", version: kafka.V2_4IV1},
	{name: "unclean-3.9", version: kafka.V3_9IV0, guard: true, unclean: true},
	{name: "unclean-2.4", version: kafka.V2_4IV1, guard: true, unclean: true},
}

// faultLimit returns how many faults a path may have. Each further one costs over ten times as much.
func faultLimit(mode searchMode) int {
	switch {
	case *searchFaultsFlag > 0:
		return *searchFaultsFlag
	case mode == mainSearchMode || sampling.Off():
		return 3
	}
	return 2
}

func TestEveryOrderOfFaults(t *testing.T) {
	for _, mode := range searchModes {
		t.Run(mode.name, func(t *testing.T) {
			if *searchPathFlag != "" {
				replaySearchPath(t, mode, *searchPathFlag)
				return
			}
			t.Parallel()
			search, err := searchFaults(mode, faultLimit(mode))
			if err != nil {
				t.Fatal(err)
			}
			t.Logf("%d faults: %d states, %d paths played", faultLimit(mode), len(search.seen), search.played)
			for f, path := range search.firstPath {
				if f.exception != noException {
					t.Logf("known, on %d paths such as %s: %s", search.pathCount[f], path, f.exception)
					continue
				}
				t.Errorf("%s, on %d paths. To see the first:\ngo test ./internal/sim -v -run '^TestEveryOrderOfFaults$/^%s$' -search.path %s",
					f.text, search.pathCount[f], mode.name, path)
			}
		})
	}
}

// playToEnd plays a path as the search does, with the repairs that follow it.
func playToEnd(t *testing.T, mode searchMode, path actionPath) *searchWorld {
	t.Helper()
	w, err := playPath(mode, path)
	if err != nil {
		t.Fatal(err)
	}
	w.settle()
	w.heal()
	return w
}

func replaySearchPath(t *testing.T, mode searchMode, text string) {
	path, err := parseActionPath(text)
	if err != nil {
		t.Fatal(err)
	}
	w := playToEnd(t, mode, path)
	t.Log(transcript(w.World))
	for _, f := range w.findings {
		if f.exception == noException {
			t.Error(f.text)
		}
	}
}

// An exception that no longer shows must be removed, or it would hide the fault's return.
func TestSearchExceptionsStillShow(t *testing.T) {
	paths := map[exception]actionPath{
		remainingReplicaLosesDisk: {
			{kind: crashBroker, broker: 2},
			{kind: loseDisk, broker: 2},
			{kind: moveToBroker, broker: 2}, // broker 2 is still registered and in the ISR
		},
		cutOffLeaderNotAwaited: {
			{kind: cutLink, broker: 1},
			{kind: moveToBroker, broker: 2}, // elects broker 2, and waits for broker 1 to confirm that
			{kind: restartController},
		},
	}
	for want, path := range paths {
		found := playToEnd(t, mainSearchMode, path).findings
		if len(found) != 1 || found[0].exception != want {
			t.Errorf("%s has the findings %q, want only the exception %q", path, found, want)
		}
	}
}

// Broker 2 is a witness by its session, and dies before the controller acts on that. No question can rule this out.
func TestSearchAcceptsAWitnessThatDiesAfterItsAnswer(t *testing.T) {
	path, err := parseActionPath("crash:1,cut:2,expire:1,time,crash:2@0")
	if err != nil {
		t.Fatal(err)
	}
	w := playToEnd(t, searchMode{version: kafka.V3_9IV0}, path)
	if found, objections := w.findings, w.Violations(); len(found) > 0 || len(objections) != 1 {
		t.Errorf("found %q, and the checker has %q", found, objections)
	}
}

// Without the guard, a lost disk erases records. That must be found, and not be taken for an exception.
func TestSearchFindsLossesWithoutGuard(t *testing.T) {
	mode := mainSearchMode
	mode.guard = false
	returnsEmpty := actionPath{
		{kind: crashBroker, broker: 1},
		{kind: crashBroker, broker: 2},
		{kind: loseDisk, broker: 1},
		{kind: expireSession, broker: 1},
		{kind: expireSession, broker: 2},
		{kind: startBroker, broker: 1},
	}
	want := []finding{{text: "a truncation erases the last copy of an acknowledged record"}}
	if found := playToEnd(t, mode, returnsEmpty).findings; !slices.Equal(found, want) {
		t.Errorf("without the guard: found %q, want %q", found, want)
	}
	if found := playToEnd(t, mainSearchMode, returnsEmpty).findings; len(found) > 0 {
		t.Errorf("with the guard: found %q", found)
	}
}

func TestSearchPathsCanBeWrittenAndRead(t *testing.T) {
	const text = "cut:1,time,move:2,restart@3,mend:1@0"
	path, err := parseActionPath(text)
	if err != nil || path.String() != text {
		t.Errorf("%s was read as %s, %v", text, path, err)
	}
	for _, bad := range []string{"cut:one", "cut:1@", "cut", "cut:3", "mend:1", "wait", "time,"} {
		path, err := parseActionPath(bad)
		if err == nil {
			_, err = playPath(mainSearchMode, path)
		}
		if err == nil {
			t.Errorf("%q was played", bad)
		}
	}
}

func TestSearchFingerprintNoticesMissingField(t *testing.T) {
	defer func() {
		if message := fmt.Sprint(recover()); !strings.Contains(message, `no field "renamed"`) {
			t.Errorf("got the panic %s, want one that names the field", message)
		}
	}()
	newFingerprinter().setRule(leftOut, reflect.TypeFor[Hosted](), "renamed")
}
