package brokerport

import (
	"context"

	"github.com/sirupsen/logrus"

	"github.com/zkcontroller/zkcontroller/internal/messages/events"
	"github.com/zkcontroller/zkcontroller/internal/ports/endpoint"
	"github.com/zkcontroller/zkcontroller/kafka"
)

// standbyLoop is the endpoint.Loop of a broker that cannot become controller. It
// refuses every request, and the endpoint encodes the refusal (spec/admin-api.md §1).
type standbyLoop struct{ p *Port }

func newStandby(p *Port, log logrus.FieldLogger) *endpoint.Endpoint {
	return endpoint.Mount(endpoint.Options{ID: p.node.ID(), Loop: standbyLoop{p}, Authorizer: p.authorizer, Log: log})
}

// Put answers an event at once.
func (n standbyLoop) Put(ev events.Event) {
	switch ev := ev.(type) {
	case events.ControlledShutdown: // Refuse has a former controller's code
		ev.Reply(kafka.NotController, nil)
	case events.ElectLeaders: // Refuse has the code in each row
		ev.Reply(kafka.NotController, nil)
	case events.Describe:
		c, err := n.p.cachedCluster(context.Background(), ev.Topics, ev.All)
		if err != nil {
			c = events.Cluster{}
		}
		if c.Controller == n.p.node.ID() {
			c.Controller = kafka.NoController // the cache is stale
		}
		ev.Reply(c)
	case events.Inspect:
		ev.Look()
	case events.Request:
		ev.Refuse()
	}
}
