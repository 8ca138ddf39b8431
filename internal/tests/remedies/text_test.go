package remedies

import (
	"slices"

	"github.com/zkcontroller/zkcontroller/internal/base/slicesx"
	"github.com/zkcontroller/zkcontroller/internal/inspect/report"
	"github.com/zkcontroller/zkcontroller/internal/tests/advicetest"
	"github.com/zkcontroller/zkcontroller/internal/tools/doctor"
)

// readText runs doctor without --all, and returns the steps as the text has them. What they mean comes from a second run
// for the JSON, so it runs both again if the cluster has changed in between.
func (c *trial) readText(flags ...string) []report.Finding {
	defer func(own []string) { c.flags = own }(c.flags)
	c.flags = slices.Concat(c.flags, flags)
	for tries := 1; ; tries++ {
		text, _, _ := c.call(nil, append([]string{"doctor", "--zookeeper", c.address, "--probe=false"}, c.flags...)...)
		r := c.examine()
		steps, err := advicetest.AsPrinted(text, slicesx.Map(r.Plan, func(s doctor.Step) report.Finding { return r.Findings[s.Index] }))
		if err == nil {
			c.tell("%.3000s", text)
			return steps
		}
		if tries == 3 {
			c.t.Fatalf("UNREADABLE: %v\n%s", err, text)
		}
	}
}

func (k course) sendsToAll() bool {
	return len(k.Actions) == 1 && k.Actions[0].Kind == advicetest.AddAll
}
