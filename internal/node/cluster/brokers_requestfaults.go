package cluster

import (
	"slices"

	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/zkcontroller/zkcontroller/internal/admin/requestfault"
	"github.com/zkcontroller/zkcontroller/internal/inspect/timeline"
	"github.com/zkcontroller/zkcontroller/wire"
)

// RequestFaults sets faults on the requests that clients send to the brokers of one process.
type RequestFaults struct{ brokers *Brokers }

// newRequestFaults returns the empty set of a process.
func newRequestFaults(n *notes) *requestfault.Set {
	return &requestfault.Set{FirstHit: func(h requestfault.Hit) { n.add(timeline.FaultEvent, h.String()) }}
}

// RequestFaultsOf returns those of c. It is no method because Cluster is public API.
func RequestFaultsOf(c *Cluster) RequestFaults { return RequestFaults{c.brokers} }

// Apply sets or clears a fault, and returns r with its names in Kafka's spelling. An error means
// that r is invalid, and is a sentence for the user.
func (f RequestFaults) Apply(r requestfault.Request) (requestfault.Request, error) {
	b := f.brokers
	var c requestfault.Cluster
	var served []wire.APIVersion
	for _, e := range b.nodes() {
		c.Brokers = append(c.Brokers, e.node.ID())
		for _, t := range e.node.Metadata().Topics() {
			c.Topics = append(c.Topics, t.Name)
		}
		if r.ActsOn(e.node.ID()) {
			served = append(served, e.port.Table()...)
		}
	}
	c.Serves = func(key kmsg.Key) bool {
		return slices.ContainsFunc(served, func(v wire.APIVersion) bool { return v.Key == int16(key) })
	}
	r, err := b.o.requestFaults.Apply(r, c)
	if err != nil {
		return r, err
	}
	b.o.Log.WithField("op", r.Op).WithField("fault", r.String()).Info("fault set")
	b.o.notes.add(timeline.FaultEvent, r.String())
	return r, nil
}

// List returns the faults in force, oldest first, with the times that are left.
func (f RequestFaults) List() []requestfault.Request { return f.brokers.o.requestFaults.List() }
