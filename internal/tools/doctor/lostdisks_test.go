package doctor

import (
	"fmt"
	"slices"
	"strings"
	"testing"

	"github.com/zkcontroller/zkcontroller/internal/inspect/brokermeta"
)

// The broker runs, and the guard has kept it from leading, so neither a start nor the guide for an empty leader applies.
func TestFirstAdviceWhileTheGuardWithholdsTheLastMemberOfTheISR(t *testing.T) {
	for first, other := range map[string]ids{"elect broker 11": {11}, "Do this: start broker 15": {15}} {
		g, o := healthy(), Options{}
		g.Controller(1000)
		g.Topic("two", append(ids{13}, other...))
		g.State("two", 0, -1, 13)
		answerScenario{brokers: func(a answers) {
			a.GuardsLostDisks = brokermeta.Known(true)
			a.withhold(13, "two-0")
		}}.stage(g, &o)
		r := mustCheck(t, g.Tree, o)
		text := strings.Join(strings.Fields(printed(t, r, false)), " ")
		if !strings.Contains(text, first) || strings.Contains(text, "start broker 13") {
			t.Errorf("want %q, and no start of broker 13, in:\n%s", first, text)
		}
		expectText(t, r, "on a disk that is not mounted", "!elect nothing")
	}
}

// Brokers 12 and 13 run on empty disks, so the ISR does not say where the records are.
func TestAdviceWhileTheGuardWithholdsTwoReplicas(t *testing.T) {
	g, o := healthy(), Options{}
	g.Controller(1000)
	g.Topic("two", ids{13, 12, 15})
	g.State("two", 0, -1, 13)
	answerScenario{brokers: func(a answers) {
		a.GuardsLostDisks = brokermeta.Known(true)
		a.withhold(12, "two-0")
		a.withhold(13, "two-0")
		a.Topic("two").Partitions = []brokermeta.Partition{{Offline: ids{12, 13}}}
	}}.stage(g, &o)
	expectText(t, mustCheck(t, g.Tree, o), "broker 13 was the last in sync and has no folder", "!the records are on broker 13")
}

func TestStartEmptyNamesEveryFolder(t *testing.T) {
	const partitions = 5
	g, o := healthy(), Options{}
	g.Controller(1000)
	g.Topic("two", slices.Repeat([]ids{{13, 15}}, partitions)...)
	for n := range int32(partitions) {
		g.State("two", n, -1, 13)
	}
	answerScenario{brokers: func(a answers) {
		a.guard()
		for n := range partitions {
			a.withhold(13, fmt.Sprint("two-", n))
		}
	}}.stage(g, &o)
	expectText(t, mustCheck(t, g.Tree, o), "create the empty folders two-0, two-1, two-2, two-3, two-4 in", `do not stop "run" meanwhile`)
}
