package mirror

import (
	"fmt"
	"math/rand/v2"
	"path"
	"testing"
	"testing/synctest"
	"time"

	"github.com/zkcontroller/zkcontroller/internal/inspect/zkmeta"
	"github.com/zkcontroller/zkcontroller/internal/tests/sampling"
	"github.com/zkcontroller/zkcontroller/kafka"
	"github.com/zkcontroller/zkcontroller/zkpaths"
	"github.com/zkcontroller/zkcontroller/zktest"
)

// anyNode returns one of Kafka's paths with a valid payload.
func anyNode(rnd *rand.Rand) (string, []byte) {
	id := kafka.BrokerID(rnd.IntN(3))
	tp := kafka.TopicPartition{Topic: []string{"a", "b", "partitions"}[rnd.IntN(3)], Partition: rnd.Int32N(4)}
	config := zkpaths.EncodeConfig(map[string]string{"retention.ms": fmt.Sprint(rnd.IntN(9))})
	switch rnd.IntN(16) {
	case 0, 1, 2:
		return zkpaths.TopicPath(tp.Topic), assignment(1+rnd.IntN(4), id, id+1)
	case 3:
		return zkpaths.TopicPath(fmt.Sprint("many", rnd.IntN(30))), assignment(30, id)
	case 4:
		return zkpaths.TopicConfigPath(tp.Topic), config
	case 5:
		return zkpaths.BrokerConfigPath(id), config
	case 6:
		return zkpaths.BrokerPath(id), []byte(`{"version":1,"host":"h.invalid","port":1}`)
	case 7:
		return zkpaths.DeleteTopicPath(tp.Topic), nil
	case 8:
		return zkpaths.Controller, zkpaths.EncodeController(zkpaths.ControllerNode{Version: 1, Broker: id})
	case 9:
		return zkpaths.ControllerEpoch, zkpaths.EncodeEpoch(rnd.Int32N(9))
	case 10:
		return zkpaths.ReassignPartitions, zkpaths.EncodeReassignments([]zkpaths.Reassignment{{Partition: tp, Replicas: ids{id}}})
	case 11:
		return zkpaths.ISRNotificationPath(fmt.Sprint(id)), nil
	}
	return zkpaths.PartitionStatePath(tp), zkpaths.EncodePartitionState(kafka.Leadership{LeaderAndISR: kafka.LeaderAndISR{Leader: id, LeaderEpoch: rnd.Int32N(3), ISR: ids{id}}})
}

func (r *rig) scribble(rnd *rand.Rand) {
	p, data := anyNode(rnd)
	switch n := rnd.IntN(40); {
	case n < 4:
		r.set(p, []byte("{"))
	case n < 10:
		for path.Dir(p) != "/" && rnd.IntN(3) == 0 {
			p = path.Dir(p)
		}
		r.remove(p)
	case n == 10:
		r.z.DisconnectAll()
	case n == 11:
		for _, s := range r.z.Sessions() {
			if s.ID != r.session().ID() {
				r.z.Expire(s.ID)
			}
		}
	case n < 16:
		r.remove(p)
		fallthrough
	default:
		r.set(p, data)
	}
}

func TestEqualsFreshReadAfterRandomWrites(t *testing.T) {
	for seed := range sampling.Seeds(12) {
		t.Run(fmt.Sprint(seed), func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				rnd := rand.New(rand.NewPCG(seed, 1))
				r := newRig(t, zktest.StartZooKeeper(t, zktest.InMemory()), []string{"", "/k"}[seed%2])
				r.session()
				r.Attend()
				for range 50 {
					r.Look(t.Context(), func(View) {})
					kept := r.settle().Cluster
					before := fingerprint(kept)
					for range 1 + rnd.IntN(8) {
						r.scribble(rnd)
						time.Sleep(time.Duration(rnd.IntN(2)) * rest) // so that writes also meet a round under way
					}
					time.Sleep(5 * time.Second) // for reconnects
					r.expectCurrent()
					if fingerprint(kept) != before {
						t.Fatal("an earlier view was changed")
					}
				}
			})
		})
	}
}

func fingerprint(c *zkmeta.Cluster) string { return fmt.Sprint(*c) }

func TestEqualsFreshReadAfterRandomFaults(t *testing.T) {
	for seed := range sampling.Seeds(3) {
		synctest.Test(t, func(t *testing.T) {
			rnd, ctx := rand.New(rand.NewPCG(seed, 2)), t.Context()
			c := zktest.StartCluster(t, zktest.InMemory(), zktest.Topic("a", 25, 2))
			r := newRig(t, c.ZooKeeper, "")
			r.Attend()
			for i := range 20 {
				id, name := kafka.BrokerID(1+rnd.IntN(3)), fmt.Sprint("t", i%3)
				switch rnd.IntN(5) {
				case 0:
					must(t, c.Bounce(ctx, id))
				case 1:
					c.ExpireController()
				case 2:
					r.set(zkpaths.ReassignPartitions, zkpaths.EncodeReassignments([]zkpaths.Reassignment{
						{Partition: kafka.TopicPartition{Topic: "a", Partition: rnd.Int32N(25)}, Replicas: ids{id, id%3 + 1}}}))
				default:
					if c.ZooKeeper.Exists(zkpaths.TopicPath(name)) {
						r.set(zkpaths.DeleteTopicPath(name), nil)
					} else {
						must(t, c.CreateTopic(ctx, name, 1+rnd.IntN(30), 2))
					}
				}
				time.Sleep(20*time.Second + 37*time.Millisecond) // past the announcements of ISR changes
				r.expectCurrent()
			}
		})
	}
}
