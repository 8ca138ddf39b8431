package clusteradmin

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"maps"
	"net"
	"slices"
	"strconv"
	"strings"
	"sync"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/zkcontroller/zkcontroller/internal/base/ctxtime"
	"github.com/zkcontroller/zkcontroller/internal/inspect/brokermeta"
	"github.com/zkcontroller/zkcontroller/internal/inspect/report"
	"github.com/zkcontroller/zkcontroller/internal/inspect/zkmeta"
	"github.com/zkcontroller/zkcontroller/kafka"
)

// ping asks a broker whether it is alive. Its error is a brokermeta.Broker's Err.
type ping struct {
	broker kafka.BrokerID
	send   func(context.Context) error
}

// askKeepers asks all brokers at once, since the silence of one means something only if others answer. It returns as
// soon as each partition has a keeper that is alive, so a broker that hangs does not delay the moves that leave it.
func askKeepers(ctx context.Context, admin Admin, keepers map[kafka.TopicPartition][]kafka.BrokerID) (*brokermeta.Cluster, error) {
	if len(keepers) == 0 {
		return new(brokermeta.Cluster), nil
	}
	pings, err := admin.pings(ctx)
	if err != nil {
		return nil, err
	}
	var senders sync.WaitGroup
	defer senders.Wait()
	asking, stop := context.WithCancel(ctx)
	defer stop()
	replies := make(chan brokermeta.Broker, len(pings))
	for _, p := range pings {
		senders.Go(func() { replies <- brokermeta.Broker{ID: p.broker, Err: p.send(asking)} })
	}
	best, inDoubt := map[kafka.BrokerID]brokermeta.Broker{}, maps.Clone(keepers)
	for n := 0; n < len(pings) && len(inDoubt) > 0; n++ {
		b := <-replies
		if _, replied := best[b.ID]; !replied || b.ShowsLife() {
			best[b.ID] = b
		}
		if b.ShowsLife() {
			maps.DeleteFunc(inDoubt, func(_ kafka.TopicPartition, ids []kafka.BrokerID) bool { return slices.Contains(ids, b.ID) })
		}
	}
	ctxtime.Renew(ctx) // a host that reaches no broker has waited here in vain
	byID := func(a, b brokermeta.Broker) int { return cmp.Compare(a.ID, b.ID) }
	answers := &brokermeta.Cluster{Brokers: slices.SortedFunc(maps.Values(best), byID)}
	if a, ok := admin.(ByZnode); ok {
		a.Silence.note(answers)
	}
	return answers, ctx.Err()
}

// askedInVain reports whether some of a partition's keepers were asked, and none has answered. One that accepts
// connections but needs a login may hang all the same.
func askedInVain(answers *brokermeta.Cluster, keepers []kafka.BrokerID) (inVain bool) {
	for _, id := range keepers {
		switch b := answers.Broker(id); {
		case b == nil:
		case b.Err == nil, errors.Is(b.Err, brokermeta.ErrTooOld):
			return false
		default:
			inVain = true
		}
	}
	return inVain
}

// uncheckedNote returns the lines that say what guardMoves could not check, if anything.
func (c Change) uncheckedNote() []string {
	if !c.keepersUnchecked {
		return nil
	}
	text := report.Wrap("not checked: ", "  ", "whether the in-sync replicas that stay are alive, since their brokers cannot be asked. "+
		"Other in-sync replicas are deleted at once; use a host that reaches the brokers, or give their login with --command-config")
	return strings.Split(strings.TrimSuffix(text, "\n"), "\n")
}

// pingLimit is how long a broker may take to answer, in a command with the given time limit, which may be zero.
func pingLimit(timeout time.Duration) time.Duration {
	return min(askTimeout, cmp.Or(timeout/2, askTimeout))
}

// pingAt uses a connection of its own, because ending a request early closes its connection.
func pingAt(id kafka.BrokerID, host string, port int32, options []kgo.Opt, limit time.Duration) ping {
	seed := kgo.SeedBrokers(net.JoinHostPort(host, strconv.Itoa(int(port))))
	return ping{id, func(ctx context.Context) error {
		ctx, cancel := context.WithTimeout(ctx, limit)
		defer cancel()
		// Only the client's context interrupts the first exchange on a connection.
		client, err := kgo.NewClient(slices.Concat(options, []kgo.Opt{seed, kgo.WithContext(ctx)})...)
		if err != nil {
			return err
		}
		defer client.Close()
		if _, err := apiVersions(ctx, client.SeedBrokers()[0]); err != nil {
			return fmt.Errorf("%w: %w", brokermeta.ErrNoAnswer, err)
		}
		return nil
	}}
}

func (a ByRequest) pings(ctx context.Context) (pings []ping, _ error) {
	controller, err := a.atController(ctx)
	if err != nil {
		return nil, err
	}
	nodes, err := controller.nodes(ctx)
	if err != nil {
		return nil, err
	}
	for _, b := range nodes.Brokers {
		pings = append(pings, pingAt(kafka.BrokerID(b.NodeID), b.Host, b.Port, a.Client.Opts(), pingLimit(a.Timeout)))
	}
	return pings, nil
}

// pings returns none if the admin has neither a time limit nor options for brokers, or has just asked in vain.
func (a ByZnode) pings(ctx context.Context) (pings []ping, _ error) {
	asksNobody := a.Timeout == 0 && a.ClientOptions == nil
	if asksNobody || a.Silence.recent() {
		return nil, nil
	}
	c, err := zkmeta.ReadWithoutTopics(ctx, a.Store)
	if err != nil {
		return nil, fmt.Errorf("read the brokers: %w", err)
	}
	limit := pingLimit(a.Timeout)
	client := brokermeta.Client{Config: a.Login, Probe: true, Timeout: limit}
	for _, b := range running(c) {
		if a.ClientOptions == nil {
			pings = append(pings, ping{b.ID, func(ctx context.Context) error { return client.Ping(ctx, c, b) }})
			continue
		}
		for _, e := range b.Payload.Endpoints { // the options do not say which listener they are for
			pings = append(pings, pingAt(b.ID, e.Host, e.Port, a.ClientOptions(), limit))
		}
	}
	return pings, nil
}
