package roundtrips

import (
	"fmt"
	"maps"
	"slices"
	"time"

	"github.com/zkcontroller/zkcontroller/internal/base/slicesx"
	"github.com/zkcontroller/zkcontroller/internal/messages/control"
	"github.com/zkcontroller/zkcontroller/kafka"
	"github.com/zkcontroller/zkcontroller/zkpaths"
	"github.com/zkcontroller/zkcontroller/zkserver"
)

type (
	ids       = []kafka.BrokerID
	partition = *control.PartitionState
)

const (
	// Brokers 1 to 3 have a replica of every partition, and each leads a third.
	victim kafka.BrokerID = 3 // fails, or loses its replicas
	spare  kafka.BrokerID = 4 // has no replicas at first

	fewTopics = 5
)

func topicName(i int) string { return fmt.Sprintf("topic-%d", i) }

// replicas returns the assignment of the cluster's i-th partition.
func replicas(i int) ids { return []ids{{1, 2, 3}, {2, 3, 1}, {3, 1, 2}}[i%3] }

// populate writes a cluster of r.size partitions, as an earlier controller has left it.
func (r *rig) populate(topics int) {
	var writes []zkpaths.Write
	for _, path := range zkpaths.PersistentPaths(r.options.Version) {
		writes = append(writes, create(path, nil))
	}
	writes = append(writes, create(zkpaths.ControllerEpoch, zkpaths.EncodeEpoch(1)),
		create(zkpaths.Feature, zkpaths.EncodeFeatures(zkpaths.Features{Status: zkpaths.FeaturesEnabled})),
		create(zkpaths.Cluster, nil), create(zkpaths.ClusterID, zkpaths.EncodeClusterID("cluster")))
	each := r.size / topics
	for t := range topics {
		name := topicName(t)
		topic := r.newTopic(t*each, each)
		writes = append(writes, zkpaths.CreateTopic(name, topic, nil, false)...)
		writes = append(writes, create(zkpaths.PartitionsPath(name), nil))
		for _, p := range topic.Partitions {
			tp := kafka.TopicPartition{Topic: name, Partition: p.Partition}
			state := kafka.Leadership{LeaderAndISR: r.state(p.Replicas), ControllerEpoch: 1}
			writes = append(writes, create(zkpaths.PartitionPath(tp), nil), create(zkpaths.PartitionStatePath(tp), zkpaths.EncodePartitionState(state)))
		}
	}
	r.write(writes...)
	for _, id := range (ids{1, 2, victim, spare}) {
		r.registerAsKafka(id)
	}
}

// registerAsKafka also sets the znode in the transaction that creates it, as brokers do from Kafka 2.2 on.
func (r *rig) registerAsKafka(id kafka.BrokerID) {
	w := register(id)
	if _, err := r.outside.Transact(r.Context(), []zkpaths.Write{w, set(w.Path, w.Data)}); err != nil {
		r.Fatal(err)
	}
}

// running gives the rig an active controller and a few large topics.
func (r *rig) running() {
	r.populate(fewTopics)
	r.start()
}

// newTopic returns a topic with n of the cluster's partitions, beginning with the first-th.
func (r *rig) newTopic(first, n int) zkpaths.Topic {
	topic := zkpaths.Topic{Version: zkpaths.TopicVersion(r.options.Version), ID: r.topicID()}
	for p := range n {
		topic.Partitions = append(topic.Partitions,
			zkpaths.PartitionAssignment{Partition: int32(p), ReplicaAssignment: kafka.ReplicaAssignment{Replicas: replicas(first + p)}})
	}
	return topic
}

func create(path string, data []byte) zkpaths.Write {
	return zkpaths.Write{Op: zkpaths.Create, Path: path, Data: data}
}

func set(path string, data []byte) zkpaths.Write {
	return zkpaths.Write{Op: zkpaths.Set, Path: path, Data: data, Version: zkpaths.AnyVersion}
}

func notify(prefix string, data []byte) zkpaths.Write {
	return zkpaths.Write{Op: zkpaths.CreateSequential, Path: prefix, Data: data}
}

func remove(path string) zkpaths.Write {
	return zkpaths.Write{Op: zkpaths.Delete, Path: path, Version: zkpaths.AnyVersion}
}

func registration(id kafka.BrokerID, port int32) []byte {
	return zkpaths.EncodeBroker(zkpaths.Registration{Timestamp: time.Now().UnixMilli(), Broker: kafka.Broker{ID: id,
		Endpoints: []kafka.Endpoint{{Listener: "PLAINTEXT", Host: "127.0.0.1", Port: port}}}})
}

func register(id kafka.BrokerID) zkpaths.Write {
	return zkpaths.Write{Op: zkpaths.CreateEphemeral, Path: zkpaths.BrokerPath(id), Data: registration(id, 9090+int32(id))}
}

// write changes znodes as a broker or tool would. The controller is notified at the next step.
func (r *rig) write(writes ...zkpaths.Write) {
	r.Helper()
	outcomes, err := r.outside.Write(r.Context(), zkpaths.Unfenced, writes)
	if err != nil {
		r.Fatal(err)
	}
	for i, o := range outcomes {
		if !o.OK() {
			r.Fatal(o.Error(writes[i].Path))
		}
	}
}

// znode returns a znode's data and Stat, and whether it exists.
func (r *rig) znode(path string) (data []byte, stat zkserver.Stat, ok bool) {
	var code zkserver.Code
	r.server.Look(func(t *zkserver.Tree) { data, stat, code = t.GetData(zkserver.Who{}, path) })
	return data, stat, code == zkserver.OK
}

func (r *rig) brokerEpoch(id kafka.BrokerID) int64 {
	_, stat, _ := r.znode(zkpaths.BrokerPath(id))
	return stat.Czxid
}

func (r *rig) expectGone(path string) {
	r.Helper()
	if _, _, ok := r.znode(path); ok {
		r.Errorf("%s still exists", path)
	}
}

// expectEmpty checks that the controller has deleted the notifications or markers below path.
func (r *rig) expectEmpty(path string) {
	r.Helper()
	_, stat, _ := r.znode(path)
	equal(r, "children of "+path, stat.NumChildren, 0)
}

// partitions returns the partitions that brokers know, sorted.
func (r *rig) partitions() []partition {
	return slices.SortedFunc(maps.Values(r.brokers.metadata), func(a, b partition) int { return a.Compare(b.TopicPartition) })
}

func names(ps []partition) []kafka.TopicPartition {
	return slicesx.Map(ps, func(p partition) kafka.TopicPartition { return p.TopicPartition })
}

// expect checks that brokers know n partitions, that ZooKeeper has the same leaders and ISRs, and that ok holds
// for each.
func (r *rig) expect(n int, what string, ok func(partition) bool) {
	r.Helper()
	equal(r, "partitions that brokers know", len(r.brokers.metadata), n)
	for tp, p := range r.brokers.metadata {
		data, stat, _ := r.znode(zkpaths.PartitionStatePath(tp))
		stored, err := zkpaths.DecodePartitionState(tp, data, stat.Version)
		if err != nil || stored.Leader != p.Leader || !slices.Equal(stored.ISR, p.ISR) {
			r.Fatalf("%v: brokers have %v, but ZooKeeper has %v (error: %v)", tp, p.Leadership, stored, err)
		}
		if !ok(p) {
			r.Fatalf("%v has %v and replicas %v, want %s", tp, p.Leadership, p.ReplicaAssignment, what)
		}
	}
}

func (r *rig) expectHealthy(n int) {
	r.Helper()
	r.expect(n, "the preferred leader and a full ISR", func(p partition) bool { return p.Leader == p.Replicas[0] && len(p.ISR) == len(p.Replicas) })
}

func (r *rig) expectVictimOut() {
	r.Helper()
	r.expect(r.size, "a leader and an ISR without the victim", func(p partition) bool {
		return slices.Contains(p.ISR, p.Leader) && !slices.Contains(p.ISR, victim)
	})
}

func equal[T comparable](r *rig, what string, got, want T) {
	r.Helper()
	if got != want {
		r.Errorf("%s: got %v, want %v", what, got, want)
	}
}
