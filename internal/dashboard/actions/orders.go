package actions

import (
	"context"
	"errors"
	"fmt"
	"math"
	"net"
	"slices"
	"strings"
	"sync/atomic"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/zkcontroller/zkcontroller/internal/inspect/report"
	"github.com/zkcontroller/zkcontroller/kafka"
)

// The stories that show the replicas' records write a few numbered ones in each step.

const (
	ordersPerStep = 3
	// readingTime is how long followers that do not fetch stay in the ISR, and how long the producer waits for them.
	readingTime = time.Hour
)

// orders is what the story's producers have been told.
type orders struct {
	acked   atomic.Int64
	failure atomic.Pointer[error]
	stop    []func() // each ends a producer, and waits for it
}

var errUnreachable = errors.New("the story keeps this producer from that broker")

// order sends a few numbered records. It does not wait for the answer, which may come in a later step. If brokers are
// given, the producer reaches only those while one is cut off, since any other would name another leader.
func (s stage) order(acks string, first int, reached ...kafka.BrokerID) *Plan {
	var values []string
	for n := range ordersPerStep {
		values = append(values, fmt.Sprint("order ", first+n))
	}
	args := slices.Concat([]string{"--bootstrap-server", strings.Join(s.addressesOf(reached, s.Bootstrap()), ","), "--topic", s.tp.Topic, "--producer-property", "acks=" + acks},
		optional("--producer.config", s.ConnectFlags().ClientFile))
	line := fmt.Sprintf("seq -f 'order %%g' %d %d | kafka-console-producer.sh%s", first, first+ordersPerStep-1, strings.TrimPrefix(report.Command(args...), report.Command()))
	return &Plan{Commands: []string{line}, act: func(ctx context.Context, v *session) error {
		if err := s.await(ctx, v, view.led); err != nil {
			return err
		}
		access := v.ClientAccess()
		access.Brokers = s.addressesOf(reached, access.Brokers)
		dial := func(ctx context.Context, network, address string) (net.Conn, error) {
			if len(reached) > 0 && s.cutOff.Load() && !slices.Contains(access.Brokers, address) {
				return nil, &net.OpError{Op: "dial", Net: network, Err: errUnreachable} // which a client retries
			}
			return dialer(access)(ctx, network, address)
		}
		client, err := newClient(access, append(producerOptions(Load{Topic: s.tp.Topic, Acks: acks}, readingTime), kgo.Dialer(dial),
			kgo.RecordRetries(math.MaxInt32), kgo.UnknownTopicRetries(-1), kgo.ProducerLinger(retryPause))...) // the linger makes them one batch
		if err != nil {
			return err
		}
		s.orders.stop = append(s.orders.stop, client.Close)
		for _, value := range values {
			client.Produce(v.runner.ctx, kgo.StringRecord(value), func(_ *kgo.Record, err error) {
				if err != nil {
					s.orders.failure.Store(&err)
				} else {
					s.orders.acked.Add(1)
				}
			})
		}
		return nil
	}}
}

// addressesOf picks the addresses of some brokers from those of all, or returns all if ids is empty.
func (s stage) addressesOf(ids []kafka.BrokerID, all []string) (some []string) {
	owners := s.BrokerIDs() // in the same order; one that was added meanwhile comes last
	for i, address := range all {
		if len(ids) == 0 || slices.Contains(ids, owners[i]) {
			some = append(some, address)
		}
	}
	return some
}

// lagTime sets the replica.lag.time.max.ms that broker a applies to the story's partition.
func (s stage) lagTime(lag time.Duration) *Plan {
	return &Plan{act: func(context.Context, *session) error { s.SetLagTime(s.a, s.tp, lag); return nil }}
}

// whenAcked is like when, and also asks for the producers' acknowledgments so far.
func (w view) whenAcked(acked int64, there bool, format string, args ...any) (string, error) {
	if err := w.orders.failure.Load(); err != nil {
		return "", fmt.Errorf("an order was refused: %w; leave the story and begin it again", *err)
	}
	return when(there && w.orders.acked.Load() == acked, format, args...)
}

// committed reports whether exactly these brokers are in sync, and all know their logs to be committed up to end.
func (w view) committed(end int64, ids ...kafka.BrokerID) bool {
	notAtEnd := func(id kafka.BrokerID) bool { return w.log(id).End != end || w.log(id).HighWatermark != end }
	return w.inSync(ids...) && !slices.ContainsFunc(ids, notAtEnd)
}
