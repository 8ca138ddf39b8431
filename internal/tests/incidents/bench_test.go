package incidents

import (
	"flag"
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/zkcontroller/zkcontroller/internal/tests/testenv"
	"github.com/zkcontroller/zkcontroller/kafka"
	"github.com/zkcontroller/zkcontroller/zkpaths"
)

var (
	takeoverTopics = flag.Int("incidents.topics", 50, "topics of 30 partitions in BenchmarkTakeover")
	warmElections  = flag.Int("incidents.warm", 25, "elections that each broker must win before BenchmarkTakeover measures; 0: no warm-up")
)

const (
	tunedKafka = "zookeeper.max.in.flight.requests=1000"
	// productionJVM replaces the tests' flags, which favor a quick start, with those of kafka-server-start.sh.
	productionJVM = "-Xms1g -Xmx1g -XX:TieredStopAtLevel=4 -XX:-UseSerialGC -XX:+UseG1GC -XX:MaxGCPauseMillis=20 -XX:InitiatingHeapOccupancyPercent=35"
)

// samples holds milliseconds by the name of their metric.
type samples map[string][]int64

func (s samples) add(name string, d time.Duration) { s[name] = append(s[name], d.Milliseconds()) }

func (s samples) median(name string) float64 {
	return float64(slices.Sorted(slices.Values(s[name]))[len(s[name])/2])
}

func (s samples) report(b *testing.B) {
	b.Log(s)
	b.ReportMetric(0, "ns/op")
	for name := range s {
		b.ReportMetric(s.median(name), name+"-ms")
	}
}

// BenchmarkRecovery times the checks of two scripts in which "run" can be slower than Kafka's controller.
// The sides take turns, so that neither waits for the other's JVMs. A script with a hung broker
// cannot be timed like this: that broker may be Kafka's controller, and then only one side can create a topic.
func BenchmarkRecovery(b *testing.B) {
	testenv.Require(b, testenv.Kafka)
	names := []string{"crashed-at-the-end-of-a-move", "rolling-restart"}
	for _, s := range writtenScripts(b) {
		if !slices.Contains(names, s.Name) {
			continue
		}
		s.File = append(s.File, tunedKafka)
		b.Run(s.Name, func(b *testing.B) {
			times := samples{}
			for b.Loop() {
				for _, side := range []string{"run", "kafka"} {
					for i, check := range checksOf(b, s, cast{ours: side == "run", favorite: 1}) {
						if check.Offline > 0 || !check.Creates {
							b.Fatalf("no recovery under %s: %+v", side, check)
						}
						times.add(fmt.Sprintf("check%d-%s", i+1, side), check.Took)
					}
				}
			}
			times.report(b)
		})
	}
}

// checksOf plays a script of one round, and stops its servers before the next play needs the cores.
func checksOf(b *testing.B, s script, c cast) []recovery {
	site := newRealSite(b, s)
	result := perform(s, c, site, nil)
	if result.Abandoned != "" {
		b.Fatal(result.Abandoned)
	}
	site.killController(ourID)
	for _, id := range s.ids() {
		site.killBroker(id)
	}
	site.killZooKeeper()
	return result.Rounds[0].Checks
}

// BenchmarkTakeover lets Kafka's controller and "run" take over the same real brokers in turn.
// bench/README.md explains the figures.
func BenchmarkTakeover(b *testing.B) {
	testenv.Require(b, testenv.Kafka)
	b.Setenv("_JAVA_OPTIONS", productionJVM)
	s := script{Kafka: "3.9.1", Brokers: 3, Sessions: []int{18, 18, 18}, File: []string{tunedKafka, "auto.leader.rebalance.enable=false"}}
	t := takeovers{newPlay(s, cast{ours: true}, newRealSite(b, s), nil), map[kafka.BrokerID]int{}}
	defer t.closeSession()
	defer func() {
		switch why := recover().(type) {
		case nil:
		case abandoned:
			b.Fatal(why)
		default:
			panic(why)
		}
	}()
	t.startBrokers(s.ids())
	for i := range *takeoverTopics {
		t.createTopic(fmt.Sprint("orders-", i), slices.Repeat([]string{"1,2,3", "2,3,1", "3,1,2"}, 10))
	}
	t.settle(testenv.Patience)
	t.useNewTopic()
	if *warmElections > 0 {
		t.warmUp()
	}
	times := samples{}
	for b.Loop() {
		t.takeTurns(times)
	}
	if left := t.unfinished(); left != nil {
		b.Fatalf("the cluster is not healthy: %v", left)
	}
	times.report(b)
	b.ReportMetric(times.median("kafka")/times.median("run"), "kafka/run")
}

type takeovers struct {
	*play
	wins map[kafka.BrokerID]int // of elections
}

// warmUp ends when each broker has won enough elections, and ten more rounds have made neither side 5% faster.
func (t takeovers) warmUp() {
	var before samples
	for range 20 {
		times := samples{}
		for range 10 {
			t.takeTurns(times)
		}
		fmt.Printf("warm-up after %v: Kafka %.0f ms, run %.0f ms, elections won %v\n",
			time.Since(t.began).Round(time.Second), times.median("kafka"), times.median("run"), t.wins)
		anyCold := slices.ContainsFunc(t.script.ids(), func(id kafka.BrokerID) bool { return t.wins[id] < *warmElections })
		improves := func(side string) bool { return before == nil || times.median(side) < 0.95*before.median(side) }
		if !anyCold && !improves("kafka") && !improves("run") {
			return
		}
		before = times
	}
	t.abandon("the warm-up does not end")
}

// takeTurns has each side succeed a broker's controller, and then gives the role back to the brokers.
func (t takeovers) takeTurns(times samples) {
	t.measure(times, "kafka", t.depose)
	t.measure(times, "run", func() { t.takeOver(nil) })
	t.measure(times, "hand-back", func() { t.handBack(nil) })
	t.site.killController(ourID)
	t.deleteProbes()
}

// deleteProbes keeps the cluster from growing with each round.
func (t takeovers) deleteProbes() {
	for _, tp := range t.partitions("") {
		if strings.HasPrefix(tp.Topic, "probe-") && tp.Partition == 0 {
			t.delete([]string{tp.Topic})
		}
	}
	t.await("the deletions end", func() bool {
		return len(t.readAll(zkpaths.Read{Op: zkpaths.GetChildren, Path: zkpaths.DeleteTopics})[0].Children) == 0
	})
}

// measure times the election that trigger causes. Old leaders take writes without a controller, so it takes a new
// topic to show that the new controller works.
func (t takeovers) measure(times samples, name string, trigger func()) {
	time.Sleep(200 * time.Millisecond) // for what the last election has left to do
	began := time.Now()
	trigger()
	t.await("a controller is elected", func() bool { return t.exists(zkpaths.Controller) })
	t.useNewTopic()
	ended := time.Now()
	elected := time.UnixMilli(t.read(zkpaths.Controller).Stat.Mtime)
	times.add(name, ended.Sub(elected))
	times.add(name+"-with-election", ended.Sub(began))
	t.wins[t.holder()]++
}

// useNewTopic creates a topic with a partition on each broker, and returns when each lists it and has taken a record.
// It asks for that topic alone, since polling all metadata would slow the brokers down.
func (t takeovers) useNewTopic() {
	t.probes++
	name := fmt.Sprint("probe-", t.probes)
	t.createTopic(name, []string{"1", "2", "3"})
	c := newClient(t.site.dial)
	defer c.close()
	for i, id := range t.script.ids() {
		address, tps := t.site.address(id), []kafka.TopicPartition{{Topic: name, Partition: int32(i)}}
		for began := time.Now(); ; time.Sleep(5 * time.Millisecond) {
			resp := ask[*kmsg.MetadataResponse](c, address, &kmsg.MetadataRequest{Version: 7, Topics: []kmsg.MetadataRequestTopic{{Topic: &name}}})
			listed := resp != nil && resp.Topics[0].ErrorCode == 0
			if listed && len(t.ledger.send(c, address, acksAll, tps, 1)) > 0 {
				break
			}
			if time.Since(began) > testenv.Patience {
				t.abandon("broker %d takes no record for %s", id, name)
			}
		}
	}
}
