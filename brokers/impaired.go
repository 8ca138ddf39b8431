package brokers

import (
	"context"
	"time"
)

// Impaired lists what the active faults keep a broker from doing.
type Impaired struct {
	Control     bool // carrying out the controller's requests
	Replication bool // fetching, or being fetched from, at full speed
}

// Impaired asks the broker what its faults keep it from doing.
func (n *Node) Impaired(ctx context.Context) (Impaired, error) {
	return query(ctx, n, func(reply func(Impaired)) Event { return impairedQuery(reply) })
}

type impairedQuery func(Impaired)

func (q impairedQuery) apply(b *Broker, _ time.Time) {
	f := &b.faults
	controller, _ := b.controller()
	i := Impaired{
		Control:     f.hanging || f.refusing || b.cutFromController(controller.ID),
		Replication: len(f.cut) > 0 || f.all.hinders(),
	}
	for _, a := range f.answers {
		i.Control = i.Control || a.times != 0
		i.Replication = true // a request that was refused is not sent again
	}
	for _, c := range f.some {
		i.Replication = i.Replication || c.hinders()
	}
	for _, c := range f.followers {
		i.Replication = i.Replication || c.hinders()
	}
	q(i)
}

func (c condition) hinders() bool { return c.paused || c.behind > 0 || c.rate > 0 }
