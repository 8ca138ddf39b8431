package controllernode

import (
	"context"
	"errors"

	"github.com/zkcontroller/zkcontroller/controller"
	"github.com/zkcontroller/zkcontroller/internal/admin/adminzk"
	"github.com/zkcontroller/zkcontroller/internal/base/ctxtime"
	"github.com/zkcontroller/zkcontroller/zkpaths"
	"github.com/zkcontroller/zkcontroller/zkstore"
)

// Await waits until enough returns true for the gauges of the running controller, or ctx ends. It
// calls enough on the event loop, now and after every event, so enough must be fast. It fails once c is closed.
//
// Unlike the metric, Reassigning counts a reassignment from when its plan is written until ZooKeeper shows its end.
func (c *Controller) Await(ctx context.Context, enough func(controller.Gauges) bool) error {
	ctx, cancel := ctxtime.UntilClosed(ctx, c.closed, errors.New("the controller is closed"))
	defer cancel()
	planned := c.catchUp(ctx)
	return c.Node.Await(ctx, func(g controller.Gauges) bool {
		noOtherController := g.Active || g.Controller < 0
		starting := noOtherController && !g.Ready
		planWaits := planned && (starting || g.AwaitsWitness || g.HoldsEvents)
		if planWaits || g.EndingMoves {
			g.Reassigning = max(g.Reassigning, 1)
		}
		return enough(g)
	})
}

// catchUp waits until the controller has handled the watches that earlier writes have fired, and reports whether
// there was a plan of reassignments. It gives up without a connection, and after a session timeout.
func (c *Controller) catchUp(ctx context.Context) (planned bool) {
	s := c.Node.Session()
	if s.State() != zkstore.Connected {
		return false
	}
	ctx, cancel := context.WithTimeout(ctx, s.Timeout()) // a controller that resigns drops its queue
	defer cancel()
	if s.AwaitNotices(ctx) != nil {
		return false
	}
	_, planned, _ = adminzk.Stat(ctx, s, zkpaths.ReassignPartitions)
	c.Node.OnLoop(ctx, func() {})
	return planned
}
