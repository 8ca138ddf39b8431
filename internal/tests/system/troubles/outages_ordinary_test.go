package troubles

import (
	"fmt"
	"math"
	"slices"
	"strings"
	"testing"
	"text/tabwriter"
	"time"

	"github.com/zkcontroller/zkcontroller/internal/tests/testenv"
)

// Limits on the words that a report has before the first thing to do.
const (
	maxWordsBeforeStart = 70  // for one dead broker
	maxMedianWords      = 100 // over the numbered troubles
	numberedTroubles    = 11
)

var (
	current      = setup{release: "3.9.1", brokers: 3, offsetsFactor: 3}
	legacy       = setup{release: "2.4.1", brokers: 3, offsetsFactor: 3}
	singleOffset = setup{release: "2.4.1", brokers: 3, offsetsFactor: 1}
	toUpgrade    = setup{release: "2.8.2", brokers: 2, offsetsFactor: 2}
)

// The order lets most outages use the cluster that the one before has cured.
var outages = []struct {
	number int // 0 does not count for the median
	name   string
	setup  setup
	stage  func(*outage)
}{
	{1, "01-broker-killed", current, brokerIsKilled},
	{2, "02-broker-hangs", current, brokerHangs},
	{3, "03-power-failure-3.9.1", current, powerFails},
	{4, "04-machine-gone", current, machineIsGoneWithTopic},
	{6, "06-wrong-port", current, wrongPortIsAdvertised},
	{7, "07-target-dies", current, throttledTargetDies},
	{8, "08-throttle-unit", current, throttleHasWrongUnit},
	{5, "05-disk-full", current, lastDiskFills},
	{3, "03-power-failure-2.4.1", legacy, powerFails},
	{10, "10-power-failure-while-patching", legacy, powerFailsWhilePatching},
	{11, "11-replaced-under-new-id", legacy, brokerIsReplaced},
	{9, "09-offsets-gone", singleOffset, machineIsGoneWithOffsets},
	{0, "upgrade-old-controller", toUpgrade, upgradeIsBotched},
	{0, "upgrade-new-controller", toUpgrade, upgradedBrokerTakesControl},
}

// outcome is what the test of an outage has measured, also if it failed.
type outcome struct {
	number  int
	name    string
	words   int // before the first thing to do, or noAdvice
	steps   int
	records string
	took    time.Duration
	passed  bool
}

const noAdvice = math.MaxInt

// TestOrdinaryOutages stages troubles in which nobody has edited a znode. An operator who does only what doctor
// prints must cure each, and lose only what was on no disk.
func TestOrdinaryOutages(t *testing.T) {
	testenv.Require(t, testenv.Java)
	testenv.Require(t, testenv.Kafka)
	clusters := &clusterPool{owner: t}
	defer clusters.discard()
	var outcomes []*outcome
	for _, tt := range outages {
		t.Run(tt.name, func(t *testing.T) {
			result := &outcome{number: tt.number, name: tt.name, words: noAdvice, records: "not read"}
			outcomes = append(outcomes, result)
			began := time.Now()
			t.Cleanup(func() { result.took, result.passed = time.Since(began), !t.Failed() })

			n := newOutage(clusters.get(t, tt.setup), result)
			tt.stage(n)
			n.settle()
			if tt.number == 1 {
				n.wantStartSoon()
				n.wantStartSoon("--probe=false")
			}
			newOperator(n).cure()
			result.records = n.ledger.audit()
			if n.tidyUp() {
				clusters.keep()
			}
		})
	}
	t.Log("\n" + tableOf(outcomes))
	if median, complete := medianWords(outcomes); complete && median > maxMedianWords {
		t.Errorf("the median report has %d words before the first thing to do, want at most %d", median, maxMedianWords)
	} else if complete {
		t.Logf("the median report has %d words before the first thing to do", median)
	}
}

// wantStartSoon checks how much one must read to learn that a dead broker should be started.
func (n *outage) wantStartSoon(flags ...string) {
	text := n.runDoctor(flags...)
	words := wordsBefore(text, "Do this: start broker")
	n.Logf("with the flags %q, %d words come before \"start broker\":\n%s", flags, words, text)
	if words < 0 || words > maxWordsBeforeStart {
		n.Errorf(`with the flags %q, want "start broker" within %d words`, flags, maxWordsBeforeStart)
	}
}

// medianWords takes the longer report of a trouble that ran on two releases.
func medianWords(outcomes []*outcome) (median int, complete bool) {
	words := make([]int, numberedTroubles)
	ran := map[int]bool{}
	for _, o := range outcomes {
		if o.number > 0 {
			words[o.number-1] = max(words[o.number-1], o.words)
			ran[o.number] = true
		}
	}
	slices.Sort(words)
	return words[len(words)/2], len(ran) == numberedTroubles
}

func tableOf(outcomes []*outcome) string {
	var b strings.Builder
	w := tabwriter.NewWriter(&b, 0, 0, 2, ' ', 0)
	words := func(n int) string {
		if n == noAdvice || n < 0 {
			return "-"
		}
		return fmt.Sprint(n)
	}
	fmt.Fprintln(w, "trouble\twords\tsteps\trecords\ttime\tpassed")
	for _, o := range outcomes {
		fmt.Fprintf(w, "%s\t%s\t%d\t%s\t%v\t%t\n", o.name, words(o.words), o.steps, o.records, o.took.Round(time.Second), o.passed)
	}
	w.Flush()
	return b.String()
}
