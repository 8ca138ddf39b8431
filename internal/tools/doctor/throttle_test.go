package doctor

import (
	"strings"
	"testing"
)

func TestAThrottleNeedsARateAndReplicas(t *testing.T) {
	const (
		throttled  = "but replication is throttled"
		noReplicas = "throttle nothing while no topic has"
		noRate     = "throttle nothing while no broker has"
	)
	for name, c := range map[string]struct{ rateOf, replicas, denied, want string }{
		"both":                 {rateOf: "12", replicas: "*", want: throttled},
		"only a rate":          {rateOf: "12", want: noReplicas},
		"only replicas":        {replicas: "*", want: noRate},
		"a default rate":       {rateOf: "<default>", replicas: "*", want: throttled},
		"an unreadable topic":  {rateOf: "12", replicas: "*", denied: "/config/topics/pay", want: throttled},
		"an unreadable broker": {rateOf: "12", replicas: "*", denied: "/config/brokers/12", want: throttled},
	} {
		t.Run(name, func(t *testing.T) {
			g := healthy()
			g.config("topics/pay", "leader.replication.throttled.replicas", c.replicas)
			if c.rateOf != "" {
				g.config("brokers/"+c.rateOf, "leader.replication.throttled.rate", "1000")
			}
			if c.denied != "" {
				g.deny(c.denied)
			}
			r := mustCheck(t, g.Tree, Options{})
			for _, f := range r.Findings {
				if f.Name == "throttle-left-over" && strings.Contains(f.Says, c.want) {
					return
				}
			}
			t.Errorf("want %q, got:\n%s", c.want, printed(t, r, true))
		})
	}
}
