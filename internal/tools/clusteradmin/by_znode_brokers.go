package clusteradmin

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"
	"strconv"
	"strings"
	"sync"
	"time"

	"github.com/zkcontroller/zkcontroller/internal/base/slicesx"
	"github.com/zkcontroller/zkcontroller/internal/inspect/brokermeta"
	"github.com/zkcontroller/zkcontroller/internal/inspect/zkmeta"
	"github.com/zkcontroller/zkcontroller/internal/node/errkind"
	"github.com/zkcontroller/zkcontroller/internal/rules/loadable"
	"github.com/zkcontroller/zkcontroller/kafka"
)

// ZooKeeper has neither the brokers' files nor a way to cancel a reassignment. For those, ByZnode turns to the
// brokers, at the addresses in their registrations.

// askTimeout is the most that a silent broker delays a command.
const askTimeout = 5 * time.Second

// Silence remembers that no broker has answered twice in a row, so that a host which reaches only ZooKeeper does not wait again for
// each batch of a command. It forgets that after a minute, in case all brokers were only down. Nil remembers nothing.
type Silence struct {
	rounds int // one is not enough to skip the check just before the first write
	at     time.Time
}

func (s *Silence) recent() bool { return s != nil && s.rounds > 1 && time.Since(s.at) < time.Minute }

func (s *Silence) note(answers *brokermeta.Cluster) {
	switch {
	case s == nil || len(answers.Brokers) == 0:
	case slices.ContainsFunc(answers.Brokers, brokermeta.Broker.ShowsLife):
		s.rounds = 0
	default:
		s.rounds++
		s.at = time.Now()
	}
}

// running returns the brokers that have registered themselves.
func running(c *zkmeta.Cluster) []zkmeta.Broker {
	return slicesx.Filter(c.Brokers, func(b zkmeta.Broker) bool { return !b.ByHand() })
}

// ask asks some of the brokers that are registered in c.
func (a ByZnode) ask(ctx context.Context, c *zkmeta.Cluster, brokers []zkmeta.Broker, parts brokermeta.Parts) *brokermeta.Cluster {
	client := brokermeta.Client{Config: a.Login, Probe: true, Timeout: min(askTimeout, a.Timeout/2)}
	return client.Ask(ctx, &zkmeta.Cluster{ClusterID: c.ClusterID, Brokers: brokers}, parts)
}

// kafkaBrokers returns a function whose first call asks the brokers for their releases. It leaves out those that cannot
// be asked, since a host may reach only ZooKeeper.
func (a ByZnode) kafkaBrokers(ctx context.Context) func() []loadable.Broker {
	return sync.OnceValue(func() []loadable.Broker {
		if a.Silence.recent() {
			return nil
		}
		c, err := zkmeta.ReadWithoutTopics(ctx, a.Store)
		if err != nil {
			return nil
		}
		answers := a.ask(ctx, c, running(c), brokermeta.Settings)
		a.Silence.note(answers)
		return answers.KafkaBrokers()
	})
}

// whyUntold explains that a broker has not told one of its settings. b is nil if it was not asked.
func whyUntold(id kafka.BrokerID, b *brokermeta.Broker) error {
	if b == nil {
		return fmt.Errorf("broker %d was registered by hand", id)
	}
	return fmt.Errorf("broker %d: %w", id, cmp.Or(b.Err, b.Settings.Err, errors.New("it does not list the setting")))
}

// TopicDefaults has the values of num.partitions and default.replication.factor. Zero is unknown.
type TopicDefaults struct{ Partitions, Replication int }

// completeDefaults asks the brokers if t needs a default that is unknown.
func (a ByZnode) completeDefaults(ctx context.Context, t NewTopic, d *TopicDefaults) error {
	needsPartitions := t.Partitions == -1 && d.Partitions == 0
	needsReplication := t.ReplicationFactor == -1 && d.Replication == 0
	if t.Assignment != nil || !needsPartitions && !needsReplication {
		return nil
	}
	c, err := zkmeta.ReadWithoutTopics(ctx, a.Store)
	if err != nil {
		return fmt.Errorf("read the brokers: %w", err)
	}
	told := TopicDefaults{Partitions: 1, Replication: 1} // Kafka's, for a cluster whose brokers are all made by hand
	if brokers := running(c); len(brokers) > 0 {
		if told, err = defaultsOf(a.ask(ctx, c, brokers, brokermeta.Settings), c.Controller.Payload.Broker); err != nil {
			return errkind.Refused.Errorf("no broker tells its defaults for new topics (%v); give --partitions and --replication-factor, or the brokers' login with --command-config", err)
		}
	}
	d.Partitions, d.Replication = cmp.Or(d.Partitions, told.Partitions), cmp.Or(d.Replication, told.Replication)
	return nil
}

// defaultsOf prefers the controller's answer, since its values would apply to a request.
func defaultsOf(answers *brokermeta.Cluster, controller kafka.BrokerID) (d TopicDefaults, _ error) {
	for _, b := range answers.Brokers {
		told := TopicDefaults{numberOf(b, "num.partitions"), numberOf(b, "default.replication.factor")}
		complete, preferred := told.Partitions > 0 && told.Replication > 0, d == TopicDefaults{} || b.ID == controller
		if complete && preferred {
			d = told
		}
	}
	if first := &answers.Brokers[0]; d == (TopicDefaults{}) {
		return d, whyUntold(first.ID, first)
	}
	return d, nil
}

// numberOf returns the value of a broker's setting, or 0 if it is unknown.
func numberOf(b brokermeta.Broker, key string) int {
	n, _ := strconv.Atoi(strings.TrimSpace(b.Settings.Value[key].Value))
	return n
}

// cancelAtBroker sends the cancellation to the controller if that is a broker that serves the request.
// Otherwise it does nothing, and sent is false.
func (a ByZnode) cancelAtBroker(ctx context.Context, moves []Move) (_ []Result, sent bool, _ error) {
	c, err := zkmeta.ReadWithoutTopics(ctx, a.Store)
	if err != nil {
		return nil, false, fmt.Errorf("read the brokers: %w", err)
	}
	brokers := running(c)
	i := slices.IndexFunc(brokers, func(b zkmeta.Broker) bool { return b.ID == c.Controller.Payload.Broker })
	if c.Controller.Status != zkmeta.Present || i < 0 {
		return nil, false, nil
	}
	controller := a.ask(ctx, c, brokers[i:i+1], 0).Brokers[0]
	switch {
	case controller.Err != nil:
		return nil, false, errkind.Refused.Errorf("nothing was canceled: the controller, broker %d, would notice a cancellation in ZooKeeper only after a failover, "+
			"and cannot be asked directly (%v); give its login with --command-config, or use --bootstrap-server", controller.ID, controller.Err)
	case controller.Release.Less(kafka.ProtocolVersion{Major: 2, Minor: 4}):
		return nil, false, nil
	}
	client, err := NewClient(controller.Address, a.Timeout, a.Login)
	if err != nil {
		return nil, false, err
	}
	defer client.Close()
	results, err := ByRequest{Client: client, Timeout: a.Timeout, validateOnly: a.dryRun}.CancelMoves(ctx, moves)
	return results, true, err
}
