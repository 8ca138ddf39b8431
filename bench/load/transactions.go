package main

import (
	"context"
	"fmt"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"
	"golang.org/x/sync/errgroup"
)

// busyBackoff is a producer's pause after CONCURRENT_TRANSACTIONS. The default of 20 ms is longer than a transaction.
const busyBackoff = 2 * time.Millisecond

// transact lets each producer commit one transaction after the other, and counts those that end
// after the warm-up. Then it checks that read_committed finds all records.
func transact(ctx context.Context, o options, topic string, r *result) error {
	var counting, all latencies
	vals := values(o.size)
	var clients []*kgo.Client
	for i := range o.producers {
		cl, err := o.producer(topic, kgo.TransactionalID(fmt.Sprint(topic, "-", i)), kgo.ConcurrentTransactionsBackoff(busyBackoff))
		if err != nil {
			return err
		}
		defer cl.Close()
		// The first transaction creates the state topic, which can take longer than the warm-up.
		if err := commitOne(ctx, cl, vals, o.transaction); err != nil {
			return err
		}
		all.add(0, nil)
		clients = append(clients, cl)
	}
	began := time.Now().Add(o.warm)
	end := began.Add(o.seconds)
	producers, running := errgroup.WithContext(ctx)
	for _, cl := range clients {
		producers.Go(func() error {
			for start := time.Now(); start.Before(end); start = time.Now() {
				if err := commitOne(running, cl, vals, o.transaction); err != nil {
					return err
				}
				now := time.Now()
				all.add(now.Sub(start), nil)
				if now.After(began) && now.Before(end) {
					counting.add(now.Sub(start), nil)
				}
			}
			return nil
		})
	}
	if err := producers.Wait(); err != nil {
		return err
	}
	r.Records = int64(len(counting.all) * o.transaction)
	r.PerSecond = float64(r.Records) / o.seconds.Seconds()
	r.MBPerSecond = r.PerSecond * float64(o.size) / 1e6
	r.AtFull = counting.times()
	if o.skipRead {
		return nil
	}
	return read(ctx, o, topic, int64(len(all.all)*o.transaction), r, kgo.FetchIsolationLevel(kgo.ReadCommitted()))
}

func commitOne(ctx context.Context, cl *kgo.Client, vals [][]byte, n int) error {
	if err := cl.BeginTransaction(); err != nil {
		return err
	}
	records := make([]*kgo.Record, n)
	for i := range records {
		records[i] = &kgo.Record{Value: vals[i%len(vals)]}
	}
	if err := cl.ProduceSync(ctx, records...).FirstErr(); err != nil {
		return fmt.Errorf("produce in a transaction: %w", err)
	}
	return cl.EndTransaction(ctx, kgo.TryCommit)
}
