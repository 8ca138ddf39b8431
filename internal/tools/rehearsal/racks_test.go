package rehearsal

import (
	"strings"
	"testing"

	"github.com/zkcontroller/zkcontroller/internal/tests/treetest"
	"github.com/zkcontroller/zkcontroller/kafka"
)

func TestUnevenRacks(t *testing.T) {
	for name, c := range map[string]struct {
		racks    string // of brokers 1, 2, …; a space is no rack
		from, to ids
		want     string
	}{
		"stays even":       {"aaabbb", ids{1, 2, 4, 5}, ids{1, 3, 4, 6}, ""},
		"three and one":    {"aaabbb", ids{1, 2, 4, 5}, ids{1, 2, 3, 4}, "spread 3+1 over the racks, though the registered brokers allow 2+2"},
		"a rack is unused": {"aabc", ids{1, 3, 4}, ids{1, 2, 3}, "2+1+0 over the racks, though the registered brokers allow 1+1+1"},
		"too few brokers":  {"aaab", ids{1, 4}, ids{1, 4, 2, 3}, "3+1 over the racks, and the registered brokers allow no better"},
		"only reordered":   {"aaabbb", ids{1, 2, 3, 4}, ids{4, 3, 2, 1}, ""},
		"unknown rack":     {"aaab b", ids{1, 2, 4, 6}, ids{1, 2, 3, 5}, ""},
		"no racks":         {"      ", ids{1, 2, 4, 5}, ids{1, 2, 3, 4}, ""},
	} {
		t.Run(name, func(t *testing.T) {
			g := treetest.New()
			for i, rack := range c.racks {
				g.Broker(kafka.BrokerID(i+1), strings.TrimSpace(string(rack)))
			}
			g.Topic("pay", c.from)
			var want []string
			if c.want != "" {
				want = []string{"warning uneven-racks pay-0: " + c.want}
			}
			found(t, run(t, g.Tree, plan(pay0, c.to...), Options{}), want...)
		})
	}
}
