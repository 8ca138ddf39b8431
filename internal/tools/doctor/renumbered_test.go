package doctor

import (
	"context"
	"strings"
	"testing"
	"time"

	"github.com/zkcontroller/zkcontroller/internal/inspect/brokermeta"
	"github.com/zkcontroller/zkcontroller/internal/inspect/zkmeta"
	"github.com/zkcontroller/zkcontroller/zkpaths"
)

func TestOldIDIsOfferedOnlyToABrokerThatMayBeTheSameMachine(t *testing.T) {
	folders := func(names ...string) Options {
		return Options{Ask: func(_ context.Context, zk *zkmeta.Cluster, _ brokermeta.Parts) *brokermeta.Cluster {
			a := agreeing(zk)
			for _, name := range names {
				a.store(14, name, 1)
			}
			return a.Cluster
		}}
	}
	for name, c := range map[string]struct {
		registered   time.Duration // relative to the loss of broker 13
		beforeTopics bool
		options      Options
		offered      bool
	}{
		"it has the folders":                     {registered: -time.Hour, options: folders("log-1"), offered: true},
		"it has none":                            {registered: time.Minute, options: folders()},
		"it registered after the loss":           {registered: time.Minute, offered: true},
		"it registered before the session ended": {registered: -15 * time.Second, offered: true},
		"it has been running for a while":        {registered: -time.Minute},
		"it is older than the topics":            {registered: -15 * time.Second, beforeTopics: true},
	} {
		t.Run(name, func(t *testing.T) {
			g := healthy()
			g.Broker(14, "c")
			g.lose13()
			z, _ := g.Get(zkpaths.BrokerPath(14))
			z.Stat.Mtime += c.registered.Milliseconds()
			if c.beforeTopics {
				z.Stat.Czxid = 1
			}
			g.Put(z)
			if text := worded(t, mustCheck(t, g.Tree, c.options)); strings.Contains(text, "under a new id") != c.offered {
				t.Errorf("offered should be %v:\n%s", c.offered, text)
			}
		})
	}
}
