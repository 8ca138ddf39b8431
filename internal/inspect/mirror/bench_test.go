package mirror

import (
	"context"
	"slices"
	"testing"
	"time"

	"github.com/zkcontroller/zkcontroller/internal/inspect/timeline"
	"github.com/zkcontroller/zkcontroller/internal/tests/treetest"
	"github.com/zkcontroller/zkcontroller/kafka"
	"github.com/zkcontroller/zkcontroller/zkpaths"
	"github.com/zkcontroller/zkcontroller/zkstore"
)

func large(b *testing.B) Options {
	address := treetest.Serve(b, treetest.Large(6, 100_000).Tree)
	return Options{ZooKeeper: zkstore.Options{Servers: []string{address}}, Events: timeline.NewRing()}
}

func loaded(b *testing.B, o Options) (*Mirror, View) {
	m := New(o)
	m.Attend()
	return m, await(b.Context(), m, func(v View) bool { must(b, v.Err); return true })
}

func BenchmarkLoad(b *testing.B) {
	o := large(b)
	for b.Loop() {
		m, _ := loaded(b, o)
		m.Close()
	}
}

// benchmarkWrites takes a broker out of up to limit states, and reports how long after the last write the view has them.
func benchmarkWrites(b *testing.B, limit int) {
	o := large(b)
	m, v := loaded(b, o)
	defer m.Close()
	s, err := zkstore.Dial(b.Context(), o.ZooKeeper, func(zkpaths.Notice) {})
	must(b, err)
	defer s.Close(context.Background())
	var lag time.Duration
	for b.Loop() {
		writes := []zkpaths.Write{{Op: zkpaths.Delete, Path: zkpaths.BrokerPath(2), Version: zkpaths.AnyVersion}}
		var newest kafka.TopicPartition
		for _, t := range v.Cluster.Topics {
			for _, p := range t.Partitions {
				if l := p.State.Payload; len(writes) <= limit && slices.Contains(p.Replicas, 2) {
					l.ISR = kafka.Without(l.ISR, ids{2})
					l.Leader, l.LeaderEpoch, newest = l.ISR[0], l.LeaderEpoch+1, kafka.TopicPartition{Topic: t.Name, Partition: p.Partition}
					writes = append(writes, zkpaths.Write{Op: zkpaths.Set, Path: zkpaths.PartitionStatePath(newest), Data: zkpaths.EncodePartitionState(l), Version: l.ZKVersion})
				}
			}
		}
		old := v.Cluster.Partition(newest).State.Stat
		_, err := s.Write(b.Context(), zkpaths.Unfenced, writes)
		must(b, err)
		written := time.Now()
		v = await(b.Context(), m, func(v View) bool { return v.Cluster.Partition(newest).State.Stat != old })
		lag += time.Since(written)
	}
	b.ReportMetric(lag.Seconds()*1000/float64(b.N), "ms-behind")
}

func BenchmarkBrokerDeath(b *testing.B) { benchmarkWrites(b, 100_000) }
func BenchmarkOneChange(b *testing.B)   { benchmarkWrites(b, 1) }
