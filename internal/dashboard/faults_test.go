package dashboard_test

import (
	"strings"
	"testing"
)

// No page is fetched twice, although samples and the copy of the znodes are renewed only now and then.
func TestFirstPageAfterAFaultShowsIt(t *testing.T) {
	t.Parallel()
	d := startDev(t)
	for _, tc := range []struct{ op, tag, button, partitions string }{
		{"pause", "replication held back", "Resume", healthyOrders},
		{"resume", "up", "Pause", healthyOrders},
		{"kill", "down", "Start", "orders-0 1 [1]; orders-1 3 [3]"},
		{"start", "up", "Kill", "orders-1 3 "},
		{"crash", "dead, still registered", "Start", "orders-1 3 "},
	} {
		d.fault(tc.op, 2)
		card := d.page("/").one("#broker-2")
		if tag, buttons := card.one("span").text(), card.all("p")[1].text(); tag != tc.tag || !strings.Contains(buttons, tc.button) {
			t.Errorf("after %s the broker is %q, with the buttons %q", tc.op, tag, buttons)
		}
		if got := d.mapAt(""); !strings.Contains(got, tc.partitions) {
			t.Errorf("after %s: %s", tc.op, got)
		}
	}
}
