package brokerport

import (
	"cmp"
	"context"
	"net"
	"strconv"
	"sync/atomic"
	"time"

	"github.com/twmb/franz-go/pkg/kmsg"
	"golang.org/x/sync/errgroup"

	"github.com/zkcontroller/zkcontroller/kafka"
	"github.com/zkcontroller/zkcontroller/wire"
)

// An emulated broker has no transactions, but real brokers of its cluster may. So a
// producer gets a final refusal only where no broker has them.

const (
	transactionTopic = "__transaction_state"
	noTransactions   = "transactions are not offered here: leave transactional.id out"
	peerTimeout      = 5 * time.Second // for all brokers together
)

// transactionsElsewhere reports whether another live broker coordinates transactions; one that
// does not answer might. Asking such a broker for the coordinator of id makes it create the
// topic with its own settings.
func (l *Listener) transactionsElsewhere(ctx context.Context, id string) bool {
	ctx, cancel := context.WithTimeout(ctx, peerTimeout)
	defer cancel()
	live := l.node.Metadata().Brokers()
	var possible atomic.Bool
	var asking errgroup.Group
	asking.SetLimit(8)
	for _, b := range live {
		ep, ok := b.Endpoint(cmp.Or(l.node.Options().InterBrokerListener, l.name))
		if !ok || b.ID == l.node.ID() {
			continue
		}
		asking.Go(func() error {
			has, err := l.askForTransactions(ctx, ep, id)
			if has {
				possible.Store(true)
				cancel()
			}
			return err
		})
	}
	// An empty broker list means that no UpdateMetadata has arrived yet.
	return asking.Wait() != nil || possible.Load() || len(live) == 0
}

// askForTransactions reports whether the broker at ep has transactions.
func (p *Port) askForTransactions(ctx context.Context, ep kafka.Endpoint, id string) (bool, error) {
	conn, err := wire.Dial(ctx, net.JoinHostPort(ep.Host, strconv.Itoa(int(ep.Port))),
		wire.DialOptions{ClientID: strconv.Itoa(int(p.node.ID())), Dialer: p.dialer, Security: p.interBroker})
	if err != nil {
		return false, err
	}
	defer conn.Close()
	versions, err := conn.APIVersions(ctx)
	if _, ok := versions[int16(kmsg.WriteTxnMarkers)]; !ok {
		return false, err
	}
	req := kmsg.NewPtrFindCoordinatorRequest()
	req.Version, req.CoordinatorType, req.CoordinatorKey = 1, transactionCoordinator, id
	_, err = conn.Request(ctx, req)
	return err == nil, err
}

// refuseTransactionalID returns the code for an InitProducerId with a transactional id.
func (l *Listener) refuseTransactionalID(ctx context.Context, id string) kafka.ErrorCode {
	switch {
	case id == "":
		return kafka.InvalidRequest
	case l.transactionsElsewhere(ctx, id): // the producer continues once a real broker leads its partition
		return kafka.NotCoordinator
	}
	return transactionalIDAuthorizationFailed
}

// warnOfTransactions warns once if the cluster uses transactions.
func (p *Port) warnOfTransactions() {
	if p.node.Metadata().Topic(transactionTopic) != nil && !p.warnedOfTransactions.Swap(true) {
		p.log.Warn("the cluster uses transactions, which an emulated broker does not offer: let real brokers lead " +
			transactionTopic + ", " + kafka.OffsetsTopic + " and the topics that transactions write to (reassign, elect)")
	}
}
