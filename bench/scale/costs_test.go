package main

import (
	"context"
	"fmt"
	"net"
	"path"
	"runtime"
	"slices"
	"strings"
	"testing"

	"github.com/zkcontroller/zkcontroller/internal/messages/control"
	"github.com/zkcontroller/zkcontroller/internal/protocol/wire"
	"github.com/zkcontroller/zkcontroller/internal/tests/testenv"
	"github.com/zkcontroller/zkcontroller/kafka"
	"github.com/zkcontroller/zkcontroller/zkpaths"
	"github.com/zkcontroller/zkcontroller/zkstore"
)

const sample = 50_000 // partitions

// BenchmarkCosts measures the unit costs, each under the name of its flag.
func BenchmarkCosts(b *testing.B) {
	var states []*control.PartitionState
	for n := range sample {
		replicas := place(n, 1000)
		states = append(states, &control.PartitionState{TopicPartition: kafka.TopicPartition{Topic: fmt.Sprintf("topic-%024d", n/100), Partition: int32(n % 100)},
			Leadership:        kafka.Leadership{LeaderAndISR: kafka.LeaderAndISR{Leader: replicas[0], ISR: replicas}},
			ReplicaAssignment: kafka.ReplicaAssignment{Replicas: replicas}})
	}
	zooKeeperCosts(b, states)
	b.Run("request", func(b *testing.B) { send(b, nil) })
	b.Run("megabyte", func(b *testing.B) {
		body := send(b, states)
		b.ReportMetric(b.Elapsed().Seconds()*1000/float64(b.N)/megabytes(len(body)), "ms/MB")
		runtime.GC()
		before := liveHeap()
		decoded, _, err := wire.DecodeRequest(control.UpdateMetadataKey, wire.MaxUpdateMetadata, body)
		must(b, err)
		runtime.GC()
		b.ReportMetric(float64(liveHeap()-before)/sample, "heap-B/partition")
		runtime.KeepAlive([]any{decoded, body, states})
	})
}

func must(b *testing.B, err error) {
	b.Helper()
	if err != nil {
		b.Fatal(err)
	}
}

func zooKeeperCosts(b *testing.B, states []*control.PartitionState) {
	b.Setenv("_JAVA_OPTIONS", "-Xmx4g -XX:TieredStopAtLevel=4") // as under ctlbench; tests prefer a quick start
	server := testenv.ZooKeeper(b, testenv.WithKey("forceSync", "no"), testenv.WithKey("snapCount", "100000000"))
	s, err := zkstore.Dial(b.Context(), zkstore.Options{Servers: []string{server.Addr()}}, func(zkpaths.Notice) {})
	must(b, err)
	defer s.Close(context.Background())
	write := func(b *testing.B, fence int32, writes []zkpaths.Write) {
		outcomes, err := s.Write(b.Context(), fence, writes)
		must(b, err)
		for i, o := range outcomes {
			must(b, o.Error(writes[i].Path))
		}
	}
	var creates []zkpaths.Write
	create := func(paths ...string) {
		for _, p := range paths {
			creates = append(creates, zkpaths.Write{Op: zkpaths.Create, Path: p})
		}
	}
	create(zkpaths.ControllerEpoch, path.Dir(zkpaths.BrokerTopics), zkpaths.BrokerTopics)
	var sets []zkpaths.Write
	var gets []zkpaths.Read
	for _, p := range states {
		state := zkpaths.PartitionStatePath(p.TopicPartition)
		if p.Partition == 0 {
			create(zkpaths.TopicPath(p.Topic), path.Dir(path.Dir(state)))
		}
		create(path.Dir(state), state)
		sets = append(sets, zkpaths.Write{Op: zkpaths.Set, Path: state, Data: zkpaths.EncodePartitionState(p.Leadership), Version: zkpaths.AnyVersion})
		gets = append(gets, zkpaths.Read{Op: zkpaths.GetData, Path: state})
	}
	slices.SortStableFunc(creates, func(a, b zkpaths.Write) int { return strings.Count(a.Path, "/") - strings.Count(b.Path, "/") })
	write(b, zkpaths.Unfenced, creates)
	measure := func(name string, znodes int, f func(*testing.B)) {
		b.Run(name, func(b *testing.B) {
			for range 5 { // for Java's compiler
				f(b)
			}
			for b.Loop() {
				f(b)
			}
			b.ReportMetric(float64(b.Elapsed().Nanoseconds())/float64(b.N*znodes), "ns/znode")
		})
	}
	measure("write", sample, func(b *testing.B) { write(b, 0, sets) })
	measure("read", sample, func(b *testing.B) { _, err := s.Read(b.Context(), gets); must(b, err) })
	measure("call", 1, func(b *testing.B) { _, err := s.Read(b.Context(), gets[:1]); must(b, err) })
}

// send sends an UpdateMetadata to a server that decodes and answers it, and returns its encoding.
func send(b *testing.B, states []*control.PartitionState) []byte {
	const version = wire.MaxUpdateMetadata
	l, err := net.Listen("tcp", "127.0.0.1:0")
	must(b, err)
	table := []wire.APIVersion{{Key: int16(control.UpdateMetadataKey), VersionRange: kafka.VersionRange{Max: version}}}
	server := wire.Serve(l, wire.HandlerFunc(func(_ context.Context, r *wire.Request) {
		r.ReplyControl(control.Response{Kind: r.Control.Kind(), Request: r.Control})
	}), wire.ServerOptions{Table: table})
	defer server.Close()
	conn, err := wire.Dial(b.Context(), l.Addr().String(), wire.DialOptions{})
	must(b, err)
	defer conn.Close()
	r := &control.UpdateMetadataRequest{Metadata: &control.Metadata{Partitions: states}}
	body := wire.AppendMetadata(nil, r.Metadata, version)
	for b.Loop() {
		_, err := conn.Control(b.Context(), r, version, body)
		must(b, err)
	}
	return wire.AppendRequest(nil, r, version)
}
