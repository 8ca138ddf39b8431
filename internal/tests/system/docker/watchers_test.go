package docker

import (
	"context"
	"fmt"
	"regexp"
	"slices"
	"strconv"
	"sync/atomic"
	"testing"
	"time"

	"github.com/zkcontroller/zkcontroller/internal/tests/system/nopause"
	"github.com/zkcontroller/zkcontroller/internal/tests/testenv"
)

// Only the linger can release broker 1's announcements, and only the maximum delay broker 2's, so
// the machine's speed does not decide which rule acts.
const (
	lingerOfBroker1   = 2 * time.Second
	maxDelayOfBroker2 = 8 * time.Second
)

func batching(linger, maxDelay time.Duration) map[string]string {
	return map[string]string{
		"ZKC_ISR_CHANGE_LINGER_MS": fmt.Sprint(linger.Milliseconds()), "ZKC_ISR_CHANGE_MAX_DELAY_MS": fmt.Sprint(maxDelay.Milliseconds()),
		"ZKC_ISR_CHANGE_CHECK_MS": "100", "ZKC_REPLICA_LAG_TIME_MAX_MS": "2000", "ZKC_LOG_DIRS": "/data/records",
	}
}

// The cases share one cluster. Each has topics of its own, and starts again what it has ended.
func TestWatchers(t *testing.T) {
	t.Parallel()
	n := startNodes(t, map[int]map[string]string{
		1: batching(lingerOfBroker1, time.Hour), 2: batching(time.Hour, maxDelayOfBroker2), 3: batching(time.Second, time.Second),
	})
	for _, c := range []struct {
		name string
		test func(*nodes, *testing.T)
	}{
		{"topics", (*nodes).testTopicChange},
		{"delete_topics", (*nodes).testTopicDeletion},
		{"ids", (*nodes).testBrokerChange},
		{"reassign_partitions", (*nodes).testReassignment},
		{"scripts without a pause", (*nodes).testScriptsWithoutPause},
		{"isr_change_notification", (*nodes).testISRChangeNotification},
		{"reassignment through a failover", (*nodes).testReassignmentThroughFailover},
		{"linger", (*nodes).testLinger},
		{"maximum delay", (*nodes).testMaxDelay},
	} {
		if !t.Run(c.name, func(t *testing.T) { c.test(n, t) }) {
			return // the others would wait for a cluster that is not healthy
		}
	}
}

func (n *nodes) testTopicChange(t *testing.T) {
	n.create(t, "/brokers/topics/created", `{"version":1,"partitions":{"0":[2,3],"1":[3,1]}}`)
	for partition, replicas := range [][]int32{{2, 3}, {3, 1}} {
		if s := n.awaitState(t, "created", partition, replicas[0], replicas...); s.LeaderEpoch != 0 {
			t.Errorf("partition %d starts with %+v", partition, s)
		}
		n.awaitTold(t, 1, "created", partition, replicas[0], replicas...)
	}
	writeRecords(t, n.addrs[1], "created", 10)
	checkRecords(t, n.addrs[1], "created", 10)
}

func (n *nodes) testTopicDeletion(t *testing.T) {
	n.createTopic(t, "deleted", []int32{1, 2})
	writeRecords(t, n.addrs[1], "deleted", 3)
	n.create(t, "/admin/delete_topics/deleted", "")
	n.awaitZnode(t, "/brokers/topics/deleted", false)
	n.awaitZnode(t, "/admin/delete_topics/deleted", false)
	known := n.metadata(t, 1, "deleted")
	testenv.Eventually(t, "broker 1 forgets the topic", func() bool { partitions, ok := known(); return ok && len(partitions) == 0 })

	// The replicas are gone too: a new topic of that name does not begin with the three records.
	n.createTopic(t, "deleted", []int32{1, 2})
	writeRecords(t, n.addrs[1], "deleted", 5)
	checkRecords(t, n.addrs[1], "deleted", 5)
}

func (n *nodes) testBrokerChange(t *testing.T) {
	n.createTopic(t, "failed", []int32{3, 1, 2})
	n.kill(t, 3)
	n.awaitZnode(t, "/brokers/ids/3", false)
	if s := n.awaitState(t, "failed", 0, 1, 1, 2); s.LeaderEpoch == 0 {
		t.Errorf("the new leader has the old epoch: %+v", s)
	}
	n.awaitTold(t, 2, "failed", 0, 1, 1, 2)

	// The broker fetches only after the controller has told it who leads.
	n.start(t, 3)
	n.awaitState(t, "failed", 0, 1, 1, 2, 3)
}

// reassign writes the znode that asks for other replicas of partition 0.
func (n *nodes) reassign(t *testing.T, topic, replicas string) {
	t.Helper()
	n.create(t, "/admin/reassign_partitions", fmt.Sprintf(`{"version":1,"partitions":[{"topic":%q,"partition":0,"replicas":%s}]}`, topic, replicas))
}

// replicas returns the replicas of partition 0 in the topic's znode.
func (n *nodes) replicas(t *testing.T, topic string) []int32 {
	t.Helper()
	var assignment struct{ Partitions map[int][]int32 }
	n.read(t, "/brokers/topics/"+topic, &assignment)
	return assignment.Partitions[0]
}

// awaitReassigned waits until the controller has deleted the request, and checks the result.
func (n *nodes) awaitReassigned(t *testing.T, topic string, want ...int32) partitionState {
	t.Helper()
	n.awaitZnode(t, "/admin/reassign_partitions", false)
	if got := n.replicas(t, topic); !slices.Equal(got, want) {
		t.Errorf("the replicas are %v, want %v", got, want)
	}
	return n.awaitState(t, topic, 0, want[0], want...)
}

func (n *nodes) testReassignment(t *testing.T) {
	n.createTopic(t, "moved", []int32{1})
	writeRecords(t, n.addrs[1], "moved", 100)
	n.reassign(t, "moved", "[3,2]")
	n.awaitReassigned(t, "moved", 3, 2)
	n.awaitTold(t, 3, "moved", 0, 3, 3, 2)
	checkRecords(t, n.addrs[3], "moved", 100)
}

// This is the short form of TestScriptsWithoutPause in the suite kafka.
func (n *nodes) testScriptsWithoutPause(t *testing.T) {
	const rounds = 3
	for _, script := range nopause.All {
		t.Run(script.Name, func(t *testing.T) { script.Run(t, n.zk, rounds) })
	}
}

// pauseBroker3 stops that broker's fetching until the test ends.
func (n *nodes) pauseBroker3(t *testing.T) {
	t.Helper()
	n.fault(t, "pause", 3)
	t.Cleanup(func() { n.fault(t, "resume", 3) })
}

// Broker 2 has no replica, so it learns of an ISR only from the controller, and the controller
// learns of it only from the leader's notification.
func (n *nodes) testISRChangeNotification(t *testing.T) {
	n.createTopic(t, "lagging", []int32{1, 3})
	n.pauseBroker3(t)
	writeRecords(t, n.addrs[1], "lagging", 1)
	if s := n.awaitState(t, "lagging", 0, 1, 1); s.LeaderEpoch != 0 {
		t.Errorf("the controller wrote the ISR, not the leader: %+v", s)
	}
	n.awaitTold(t, 2, "lagging", 0, 1, 1)
	n.fault(t, "resume", 3)
	n.awaitTold(t, 2, "lagging", 0, 1, 1, 3)
	testenv.Eventually(t, "the controller deletes the notifications", func() bool {
		left, _, err := n.zk.Children("/isr_change_notification")
		return err == nil && len(left) == 0
	})
}

// The new replica is paused, so the reassignment is certainly half done when the controller dies.
func (n *nodes) testReassignmentThroughFailover(t *testing.T) {
	const topic = "busy"
	n.createTopic(t, topic, []int32{1, 2})
	producer := newClient(t, n.addrs[2])
	var acknowledged atomic.Int64
	producing, stop := context.WithCancel(t.Context())
	defer stop()
	ended := make(chan error, 1)
	go func() {
		var err error
		for pace := time.Tick(10 * time.Millisecond); producing.Err() == nil && err == nil; <-pace {
			if err = producer.ProduceSync(t.Context(), numbered(topic, 0, int(acknowledged.Load()))).FirstErr(); err == nil {
				acknowledged.Add(1)
			}
		}
		ended <- err
	}()
	awaitRecords := func(when string) {
		t.Helper()
		want := acknowledged.Load() + 50
		testenv.Eventually(t, "records are acknowledged "+when, func() bool {
			if len(ended) > 0 {
				t.Fatalf("the producer failed %s: %v", when, <-ended)
			}
			return acknowledged.Load() >= want
		})
	}
	awaitRecords("before the reassignment")

	n.pauseBroker3(t)
	n.reassign(t, topic, "[3,2]")
	testenv.Eventually(t, "the new replica is added", func() bool { return slices.Equal(n.replicas(t, topic), []int32{3, 2, 1}) })
	before := n.awaitState(t, topic, 0, 1, 1, 2)
	old := n.awaitController(t, -1)
	n.kill(t, old)
	t.Cleanup(func() { n.start(t, old) })
	awaitRecords("after the controller's death")
	n.awaitController(t, old)
	if got := n.replicas(t, topic); len(got) != 3 {
		t.Fatalf("the replicas are %v, although broker 3 has no records", got)
	}

	n.fault(t, "resume", 3)
	if after := n.awaitReassigned(t, topic, 3, 2); after.ControllerEpoch <= before.ControllerEpoch {
		t.Errorf("the new controller did not finish the reassignment: %+v, and before %+v", after, before)
	}
	awaitRecords("by the new leader")
	stop()
	check(t, <-ended)
	checkRecords(t, n.addrs[3], topic, int(acknowledged.Load()))
	t.Logf("all %d acknowledged records were read", acknowledged.Load())
}

// stopControllers stops both controllers until the test ends, so that notifications stay to be read.
func (n *nodes) stopControllers(t *testing.T) {
	t.Helper()
	for _, id := range controllerIDs {
		check(t, n.containers[id].Stop(t.Context(), new(testenv.Patience)))
		t.Cleanup(func() { n.start(t, id) })
	}
}

// awaitAnnouncements waits until a partition has been announced so often, and returns the times at
// which ZooKeeper created those notifications.
func (n *nodes) awaitAnnouncements(t *testing.T, topic string, partition, count int) (times []time.Time) {
	t.Helper()
	type named struct {
		Topic     string
		Partition int
	}
	testenv.Eventually(t, fmt.Sprintf("%s-%d is announced %d times", topic, partition, count), func() bool {
		names, _, _ := n.zk.Children("/isr_change_notification") // none after an error
		slices.Sort(names)
		times = nil
		for _, name := range names {
			var notification struct{ Partitions []named }
			if stat := n.read(t, "/isr_change_notification/"+name, &notification); slices.Contains(notification.Partitions, named{topic, partition}) {
				times = append(times, time.UnixMilli(stat.Ctime))
			}
		}
		return len(times) >= count
	})
	return times
}

// written returns the time at which ZooKeeper last wrote a partition's state.
func (n *nodes) written(t *testing.T, topic string, partition int) time.Time {
	t.Helper()
	_, stat, err := n.zk.Get(statePath(topic, partition))
	check(t, err)
	return time.UnixMilli(stat.Mtime)
}

// checkReleasedBy checks that a broker has logged announcements, and that one rule released all.
func (n *nodes) checkReleasedBy(t *testing.T, broker int, rule string) {
	t.Helper()
	var lines [][]string
	testenv.Eventually(t, "broker "+strconv.Itoa(broker)+" logs an announcement", func() bool {
		lines = regexp.MustCompile(`announced ISR changes.* changes=[1-9].* released_by=(\S+)`).FindAllStringSubmatch(n.log(t, broker), -1)
		return len(lines) > 0
	})
	for _, line := range lines {
		if line[1] != rule {
			t.Errorf("broker %d logged %s, want %s", broker, line[0], rule)
		}
	}
}

// The ISRs of three partitions shrink. None is announced before the linger has passed.
func (n *nodes) testLinger(t *testing.T) {
	const topic = "lingering"
	replicas := []int32{1, 3}
	n.createTopic(t, topic, replicas, replicas, replicas)
	n.awaitTold(t, 2, topic, 2, 1, replicas...)
	produce := func(t *testing.T) {
		check(t, newClient(t, n.addrs[1]).ProduceSync(t.Context(), numbered(topic, 0, 0), numbered(topic, 1, 0), numbered(topic, 2, 0)).FirstErr())
	}
	produce(t) // a follower that has never fetched would leave the ISRs too early
	n.pauseBroker3(t)
	t.Run("without a controller", func(t *testing.T) {
		n.stopControllers(t)
		produce(t)
		for partition := range 3 {
			announced := n.awaitAnnouncements(t, topic, partition, 1)[0]
			if waited := announced.Sub(n.written(t, topic, partition)); waited < lingerOfBroker1 {
				t.Errorf("partition %d was announced %v after its change", partition, waited)
			}
		}
		if partitions, _ := n.metadata(t, 2, topic)(); !sameBrokers(partitions[0].ISR, replicas) {
			t.Errorf("no controller has told broker 2, but it knows the ISR %v", partitions[0].ISR)
		}
	})
	n.checkReleasedBy(t, 1, "linger")
	n.awaitTold(t, 2, topic, 0, 1, 1) // by the next controller
}

// An ISR shrinks and grows again. The linger never passes, yet both changes are announced, and the
// second has to wait for the maximum delay.
func (n *nodes) testMaxDelay(t *testing.T) {
	const topic = "flapping"
	n.createTopic(t, topic, []int32{2, 3})
	writeRecords(t, n.addrs[2], topic, 1) // a follower that has never fetched would leave the ISR too early
	n.pauseBroker3(t)
	n.stopControllers(t)
	writeRecords(t, n.addrs[2], topic, 1)
	n.awaitAnnouncements(t, topic, 0, 1)
	shrunk := n.written(t, topic, 0) // not after the moment from which the broker counts
	n.fault(t, "resume", 3)
	if waited := n.awaitAnnouncements(t, topic, 0, 2)[1].Sub(shrunk); waited < maxDelayOfBroker2 {
		t.Errorf("the second announcement came %v after the first change", waited)
	}
	n.checkReleasedBy(t, 2, "max-delay")
}
