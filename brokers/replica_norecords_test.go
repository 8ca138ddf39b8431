package brokers_test

import (
	"testing"
	"testing/synctest"
	"time"

	"github.com/zkcontroller/zkcontroller/brokers"
	"github.com/zkcontroller/zkcontroller/kafka"
)

// Without records, a leader notices that a follower in another process is paused.
func TestNoRecordsAcrossProcesses(t *testing.T) {
	for _, version := range []kafka.ProtocolVersion{kafka.V0_10_0IV1, kafka.V0_11_0IV0, kafka.V2_6IV0, kafka.V3_9IV0} {
		synctest.Test(t, func(t *testing.T) {
			c, nodes, stop := separate(t, version, nil)
			defer stop()
			time.Sleep(time.Minute)
			wantISR(t, c, 1, 2, 3)
			fault(t, nodes[2], "pause")
			time.Sleep(21 * time.Second)
			wantISR(t, c, 1, 3)
			fault(t, nodes[2], "resume")
			wantISR(t, c, 1, 3, 2)
		})
	}
}

// OFFSET_OUT_OF_RANGE, or the end of an epoch, would make the follower truncate its log.
func TestNoRecordsLeaderRefusesFollowerWithRecords(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		_, nodes, stop := separate(t, kafka.V3_9IV0, nil)
		defer stop()
		codes := make(chan kafka.ErrorCode, 1)
		for offset, want := range map[int64]kafka.ErrorCode{0: kafka.NoError, 7: kafka.NotLeaderOrFollower} {
			row := brokers.FetchRow{Partition: t0, Offset: offset, LeaderEpoch: 5, LastFetchedEpoch: kafka.NoEpoch}
			nodes[1].Fetch(&brokers.FetchRequest{Replica: 2, Rows: []brokers.FetchRow{row}}, func(r []brokers.FetchResult) { codes <- r[0].Error })
			if got := <-codes; got != want {
				t.Errorf("fetch at %d: %v, want %v", offset, got, want)
			}
		}
		for replica, want := range map[kafka.BrokerID]kafka.ErrorCode{
			brokers.Consumer: kafka.NoError, brokers.DebugConsumer: kafka.NotLeaderOrFollower, 2: kafka.NotLeaderOrFollower,
		} {
			nodes[1].EpochEnds([]brokers.EpochQuery{{Partition: t0, LeaderEpoch: 5, Epoch: 4}}, replica, func(a []brokers.EpochAnswer) { codes <- a[0].Error })
			if got := <-codes; got != want {
				t.Errorf("end of an epoch for replica %d: %v, want %v", replica, got, want)
			}
		}
	})
}

// byView is a Replication that drops the followers which its View reports as stopped.
type byView struct {
	scripted
	view brokers.View
}

func (r *byView) Changed(_ time.Time, id kafka.BrokerID, _ []kafka.TopicPartition) {
	if r.behind[id] = !r.view(t0, 5, id).Fetching; !r.behind[id] {
		r.due = append(r.due, kafka.PartitionReplica{TopicPartition: t0, Broker: id})
	}
}

func TestViewFollowsFetches(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := newClusterOf(t, func(o *brokers.Options) {
			o.Version = kafka.V3_9IV0
			o.Replication = func(v brokers.View) brokers.Replication {
				return &byView{scripted{behind: map[kafka.BrokerID]bool{}}, v}
			}
		}, nil)
		time.Sleep(time.Minute)
		wantISR(t, c, 1, 2, 3)
		fault(t, c.host.Node(2), "pause")
		time.Sleep(6 * time.Second)
		wantISR(t, c, 1, 3)
		fault(t, c.host.Node(2), "resume")
		wantISR(t, c, 1, 3, 2)
		c.end(t)
	})
}

// byClock is a Replication in which broker 2 is behind until a given time. It returns only the fetches that the
// leader has asked for with Watch.
type byClock struct {
	scripted
	catchesUpAt time.Time
	watchedFrom time.Time // zero if broker 2 is not watched
}

func (r *byClock) OutOfSync(now time.Time, _ kafka.TopicPartition, id kafka.BrokerID) bool {
	return id == 2 && now.Before(r.catchesUpAt)
}

func (r *byClock) MayJoin(now time.Time, tp kafka.TopicPartition, id kafka.BrokerID) bool {
	return !r.OutOfSync(now, tp, id)
}

func (r *byClock) Watch(from time.Time, _ kafka.TopicPartition, _ kafka.BrokerID) {
	r.watchedFrom = from
}

func (r *byClock) Next() (time.Time, bool) { return r.watchedFrom, !r.watchedFrom.IsZero() }

func (r *byClock) Due(now time.Time) []kafka.PartitionReplica {
	if at, watched := r.Next(); !watched || now.Before(at) {
		return nil
	}
	r.watchedFrom = time.Time{}
	return []kafka.PartitionReplica{{TopicPartition: t0, Broker: 2}}
}

// Only a fetch lets a follower join (spec/broker.md §4.1). So the leader must watch one that it has removed, and
// again after each fetch that came too early.
func TestRemovedFollowerIsWatchedUntilItJoins(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		catchesUpAt := time.Now().Add(20 * time.Second)
		c := newClusterOf(t, func(o *brokers.Options) {
			o.Version = kafka.V3_9IV0
			o.Replication = func(brokers.View) brokers.Replication { return &byClock{catchesUpAt: catchesUpAt} }
		}, nil)
		time.Sleep(10 * time.Second)
		wantISR(t, c, 1, 3)
		time.Sleep(time.Until(catchesUpAt) + time.Second)
		wantISR(t, c, 1, 3, 2)
		c.end(t)
	})
}
