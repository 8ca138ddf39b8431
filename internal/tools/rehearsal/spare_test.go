package rehearsal

import (
	"testing"

	"github.com/zkcontroller/zkcontroller/internal/tests/treetest"
)

func TestChangesThatMakeLaterRestartsHarmful(t *testing.T) {
	const warning = "warning no-spare-replica pay-0: "
	setMinISR := func(n string) Change {
		return Alter{Topics: []string{"pay"}, SetConfig: map[string]string{minISRKey: n}}
	}
	for name, c := range map[string]struct {
		replicas ids
		minISR   string
		change   Change
		want     []string
	}{
		"down to one replica":      {ids{11, 12}, "1", plan(pay0, 11), []string{warning + "offline"}},
		"down to the minimum":      {ids{11, 12, 13}, "2", plan(pay0, 11, 12), []string{warning + "acks=all"}},
		"below the minimum":        {ids{11, 12, 13}, "2", plan(pay0, 11), []string{"error under-min-isr pay-0: "}},
		"one is still spare":       {ids{11, 12, 13}, "1", plan(pay0, 11, 12), nil},
		"none was spare":           {ids{11, 12}, "2", plan(pay0, 11, 13), nil},
		"the minimum rises to all": {ids{11, 12, 13}, "2", setMinISR("3"), []string{warning + "acks=all"}},
		"it rises to all but one":  {ids{11, 12, 13}, "1", setMinISR("2"), nil},
		"it falls to all":          {ids{11, 12}, "3", setMinISR("2"), nil},
	} {
		t.Run(name, func(t *testing.T) {
			g := treetest.New()
			for _, id := range (ids{11, 12, 13}) {
				g.Broker(id, "")
			}
			g.Topic("pay", c.replicas)
			configured("topics/pay", minISRKey, c.minISR)(g)
			found(t, run(t, g.Tree, c.change, Options{}), c.want...)
		})
	}
}
