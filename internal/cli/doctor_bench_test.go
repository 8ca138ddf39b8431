package cli

import (
	"fmt"
	"os"
	"path/filepath"
	"runtime"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/zkcontroller/zkcontroller/internal/base/slicesx"
	"github.com/zkcontroller/zkcontroller/internal/inspect/snapshot"
	"github.com/zkcontroller/zkcontroller/internal/inspect/zkmeta"
	"github.com/zkcontroller/zkcontroller/internal/rules/configkeys"
	"github.com/zkcontroller/zkcontroller/internal/tests/brokertest"
	"github.com/zkcontroller/zkcontroller/internal/tests/testenv"
	"github.com/zkcontroller/zkcontroller/internal/tests/treetest"
	"github.com/zkcontroller/zkcontroller/kafka"
	"github.com/zkcontroller/zkcontroller/zkpaths"
)

// BenchmarkDoctor runs doctor and status as processes. doctor may take at most twice the time and
// 1.5 times the memory of "status -o json", and ten times the partitions at most 13 times as long.
// The pause before the second check is left out.
func BenchmarkDoctor(b *testing.B) {
	if runtime.GOOS != "linux" {
		b.Skip("peak memory is read from /proc")
	}
	for _, state := range []string{"healthy", "broker-down", "lagging"} {
		for _, n := range []int{1000, 10_000, 100_000} {
			b.Run(fmt.Sprint(state, "/", n), func(b *testing.B) {
				tree, file := doctorBenchTree(b, n, state), filepath.Join(b.TempDir(), "tree.jsonl")
				if err := snapshot.Save(b.Context(), file, tree, snapshot.Header{}); err != nil {
					b.Fatal(err)
				}
				address := treetest.Serve(b, tree)
				var status, live, saved toolCost
				for b.Loop() {
					status.add(b, "status", "--zookeeper", address)
					live.add(b, "doctor", "--confirm", "1ns", znodesOnly, "--zookeeper", address)
					saved.add(b, "doctor", "--snapshot", file)
				}
				b.ReportMetric(live.wall*1e9/float64(b.N), "ns/op")
				b.ReportMetric(live.cpu*1e6/float64(b.N*n), "cpu-µs/partition")
				b.ReportMetric(live.wall/status.wall, "time/status")
				b.ReportMetric(live.cpu/status.cpu, "cpu/status")
				b.ReportMetric(live.peak/status.peak, "memory/status")
				b.ReportMetric(saved.wall/live.wall, "snapshot/live")
				b.ReportMetric(saved.cpu/live.cpu, "cpu-snapshot/live")
			})
		}
	}
}

// BenchmarkDoctorAskingBrokers compares doctor with and without --probe=false, at 100 000 partitions on
// 20 brokers. The brokers run in this process, so only doctor's own cost counts.
func BenchmarkDoctorAskingBrokers(b *testing.B) {
	if runtime.GOOS != "linux" {
		b.Skip("peak memory is read from /proc")
	}
	for _, state := range []string{"healthy", "broker-down", "lagging", "healthy-busy"} {
		b.Run(state, func(b *testing.B) {
			state, busy := strings.CutSuffix(state, "-busy")
			tree := doctorBenchTree(b, 100_000, state)
			answered := serveBenchBrokers(b, tree, busy)
			args := []string{"doctor", "--confirm", "1ns", "--timeout", "10m", "--zookeeper", treetest.Serve(b, tree)}
			var without, with toolCost
			for b.Loop() {
				without.add(b, append(args, znodesOnly)...)
				with.add(b, args...)
			}
			if answered.Load() < int64(19*b.N) {
				b.Fatalf("only %d brokers were asked for their views", answered.Load())
			}
			if with.failed != without.failed {
				b.Fatal("the brokers' answers change the verdict")
			}
			b.ReportMetric(with.wall*1e9/float64(b.N), "ns/op")
			b.ReportMetric(with.cpu/float64(b.N), "cpu-s")
			b.ReportMetric(with.peak/1024/float64(b.N), "MiB")
			b.ReportMetric(with.cpu/without.cpu, "cpu/without")
			b.ReportMetric(with.peak/without.peak, "memory/without")
		})
	}
}

// serveBenchBrokers gives each broker of tree a port whose answers agree with the znodes. If they are busy,
// all logs grow between any two requests. It returns the number of views that have been read so far.
func serveBenchBrokers(b *testing.B, tree *zkmeta.Tree, busy bool) *atomic.Int64 {
	c, err := zkmeta.Read(b.Context(), tree)
	if err != nil {
		b.Fatal(err)
	}
	numbers := func(ids treetest.IDs) []int32 {
		return slicesx.Map(ids, func(id kafka.BrokerID) int32 { return int32(id) })
	}
	var topics []kmsg.MetadataResponseTopic
	logs := map[kafka.BrokerID][]kmsg.DescribeLogDirsResponseDirTopic{}
	for i, t := range c.Topics {
		t.Payload.Version, t.Payload.ID = 3, kafka.TopicID{1, byte(i >> 8), byte(i)}
		z, _ := tree.Get(zkpaths.TopicPath(t.Name))
		z.Data = zkpaths.EncodeTopic(t.Payload)
		tree.Put(z)
		topic, held := kmsg.MetadataResponseTopic{Topic: &t.Name, TopicID: t.Payload.ID}, map[kafka.BrokerID][]kmsg.DescribeLogDirsResponseDirTopicPartition{}
		for _, p := range t.Partitions {
			topic.Partitions = append(topic.Partitions, kmsg.MetadataResponseTopicPartition{Partition: p.Partition, Leader: int32(p.Leader()),
				LeaderEpoch: p.State.Payload.LeaderEpoch, Replicas: numbers(p.Replicas), ISR: numbers(p.State.Payload.ISR)})
			for _, id := range p.Replicas {
				held[id] = append(held[id], kmsg.DescribeLogDirsResponseDirTopicPartition{Partition: p.Partition, Size: 1 << 30})
			}
		}
		topics = append(topics, topic)
		for id, partitions := range held {
			logs[id] = append(logs[id], kmsg.DescribeLogDirsResponseDirTopic{Topic: t.Name, Partitions: partitions})
		}
	}
	var settings []kmsg.DescribeConfigsResponseResourceConfig
	for key := range configkeys.All() {
		settings = append(settings, kmsg.DescribeConfigsResponseResourceConfig{Name: key.Name, Value: &key.Default, Source: kmsg.ConfigSourceDefaultConfig})
	}
	var peers []kmsg.MetadataResponseBroker
	for _, broker := range c.Brokers {
		peers = append(peers, kmsg.MetadataResponseBroker{NodeID: int32(broker.ID), Host: "127.0.0.1"})
	}
	answered, records := new(atomic.Int64), new(atomic.Int64)
	for _, broker := range c.Brokers {
		endpoint := brokertest.Serve(b, kafka.V3_9IV0, func(req kmsg.Request, resp kmsg.Response) bool {
			switch resp := resp.(type) {
			case *kmsg.MetadataResponse:
				resp.Brokers, resp.ControllerID = peers, int32(c.Controller.Payload.Broker)
				if req.(*kmsg.MetadataRequest).Topics == nil {
					resp.Topics = topics
					answered.Add(1)
				}
			case *kmsg.DescribeConfigsResponse:
				resp.Resources = []kmsg.DescribeConfigsResponseResource{{Configs: settings}}
			case *kmsg.DescribeLogDirsResponse:
				resp.Dirs = []kmsg.DescribeLogDirsResponseDir{{Dir: "/data", Topics: logs[broker.ID]}}
			case *kmsg.FetchResponse:
				for _, t := range req.(*kmsg.FetchRequest).Topics {
					resp.Topics = append(resp.Topics, kmsg.FetchResponseTopic{TopicID: t.TopicID,
						Partitions: []kmsg.FetchResponseTopicPartition{{Partition: t.Partitions[0].Partition, ErrorCode: int16(kafka.UnknownLeaderEpoch)}}})
				}
			case *kmsg.ListOffsetsResponse:
				var end int64
				if busy {
					end = records.Add(1)
				}
				for _, t := range req.(*kmsg.ListOffsetsRequest).Topics {
					resp.Topics = append(resp.Topics, kmsg.ListOffsetsResponseTopic{Topic: t.Topic, Partitions: slicesx.Map(t.Partitions,
						func(p kmsg.ListOffsetsRequestTopicPartition) kmsg.ListOffsetsResponseTopicPartition {
							return kmsg.ListOffsetsResponseTopicPartition{Partition: p.Partition, Offset: end}
						})})
				}
			}
			return true
		})
		z, _ := tree.Get(zkpaths.BrokerPath(broker.ID))
		broker.Payload.Endpoints = []kafka.Endpoint{endpoint}
		z.Data = zkpaths.EncodeBroker(broker.Payload)
		tree.Put(z)
	}
	return answered
}

// doctorBenchTree returns a cluster of 20 brokers. Unless it is healthy, the last is in no ISR.
func doctorBenchTree(b *testing.B, partitions int, state string) *zkmeta.Tree {
	const last = 20
	g := treetest.Large(last, partitions)
	c, err := zkmeta.Read(b.Context(), g.Tree)
	if err != nil {
		b.Fatal(err)
	}
	for _, t := range c.Topics {
		for _, p := range t.Partitions {
			if isr := kafka.Without(p.Replicas, treetest.IDs{last}); state != "healthy" && len(isr) < len(p.Replicas) {
				g.State(t.Name, p.Partition, isr[0], isr...)
			}
		}
	}
	if state == "broker-down" {
		g.Delete(zkpaths.BrokerPath(last))
	}
	return g.Tree
}

// toolCost sums up runs of a command: seconds, and peak memory in kB.
type toolCost struct {
	wall, cpu, peak float64
	failed          int // runs with findings
}

func (c *toolCost) add(b *testing.B, args ...string) {
	cmd, began := testenv.Command(b.Context(), "zkcontroller", append(args, "-o", "json")...), time.Now()
	if err := cmd.Start(); err != nil {
		b.Fatal(err)
	}
	// The child's rusage would include the peak of this process, which holds the tree.
	var peak float64
	for range time.Tick(time.Millisecond) {
		text, _ := os.ReadFile(fmt.Sprintf("/proc/%d/status", cmd.Process.Pid))
		_, rest, _ := strings.Cut(string(text), "VmHWM:")
		if _, err := fmt.Sscan(rest, &peak); err != nil { // it has exited
			break
		}
	}
	if err := cmd.Wait(); err != nil && cmd.ProcessState.ExitCode() != 1 {
		b.Fatalf("%v: %v", args, err)
	}
	c.wall += time.Since(began).Seconds()
	c.cpu += (cmd.ProcessState.UserTime() + cmd.ProcessState.SystemTime()).Seconds()
	c.peak += peak
	c.failed += cmd.ProcessState.ExitCode()
}
