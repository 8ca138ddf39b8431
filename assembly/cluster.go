package assembly

import (
	"context"

	"github.com/zkcontroller/zkcontroller/brokers"
	"github.com/zkcontroller/zkcontroller/controller"
	"github.com/zkcontroller/zkcontroller/internal/dashboard/adminport"
	"github.com/zkcontroller/zkcontroller/internal/node/cluster"
)

// Cluster is a controller and emulated brokers on a ZooKeeper server in this process.
// StartCluster returns one; call Close to stop it.
type Cluster struct{ parts *cluster.Cluster }

// StartCluster opens all ports and starts a cluster. Cluster.Ready waits until it can be used.
func StartCluster(ctx context.Context, o ClusterOptions) (*Cluster, error) {
	parts, err := cluster.StartCluster(ctx, o, adminport.Serve)
	if err != nil {
		return nil, err
	}
	return &Cluster{parts}, nil
}

// Ready waits until the cluster serves: a controller is in charge and knows all
// brokers, every live broker knows every topic, and where there are records all
// followers have caught up, high watermarks are back and coordinators have loaded.
// It fails if a broker cannot start.
func (c *Cluster) Ready(ctx context.Context) error { return c.parts.Ready(ctx) }

// Await is like Controller.Await for the active controller. It fails once c is closed.
func (c *Cluster) Await(ctx context.Context, enough func(controller.Gauges) bool) error {
	return c.parts.Await(ctx, enough)
}

// CreateTopic creates a topic through the controller. On success every live broker knows the topic
// and its leaders are serving, unless an injected fault prevents that. It acts as the inter-broker user.
func (c *Cluster) CreateTopic(ctx context.Context, t Topic) error { return c.parts.CreateTopic(ctx, t) }

// Fault injects a fault into a broker, or returns its status. It returns when the effect can be seen.
func (c *Cluster) Fault(ctx context.Context, r brokers.FaultRequest) (brokers.FaultResponse, error) {
	return c.parts.Fault(ctx, r)
}

// KRaft performs one step of a migration and waits until the cluster has settled:
//
//   - "prepare" starts the KRaft controller, which waits for the brokers.
//   - "migrate" prepares if necessary, and puts the brokers into migration mode.
//   - "failover" kills the KRaft controller and starts it again.
//   - "rollback" removes it and returns to ZooKeeper mode.
//
// A step that was interrupted can be repeated. It requires ClusterOptions.KRaft.
func (c *Cluster) KRaft(ctx context.Context, step string) error { return c.parts.KRaft(ctx, step) }

// Bootstrap returns the HOST:PORT of every broker, in the order of the options.
func (c *Cluster) Bootstrap() []string { return c.parts.Bootstrap() }

// BootstrapOn is like Bootstrap for the named listener. It omits brokers that do not have it.
func (c *Cluster) BootstrapOn(listener string) []string { return c.parts.BootstrapOn(listener) }

// Controller returns a HOST:PORT that always reaches the active controller.
func (c *Cluster) Controller() string { return c.parts.Controller() }

// ControllerOn is like Controller for the named listener. It returns "" if there is no such listener.
func (c *Cluster) ControllerOn(listener string) string { return c.parts.ControllerOn(listener) }

// Admin returns the address of the admin port, or "" if there is none.
func (c *Cluster) Admin() string { return c.parts.Admin() }

// Done returns a channel that is closed when all brokers have stopped, after Close or a failure.
func (c *Cluster) Done() <-chan struct{} { return c.parts.Done() }

// Err waits for Done and returns the error that stopped the brokers, if any.
func (c *Cluster) Err() error { return c.parts.Err() }

// Close stops the cluster and waits until it has stopped. The controller stops first, so that
// leaders and ISRs stay as they are for the next run on the same data.
func (c *Cluster) Close() error { return c.parts.Close() }
