package catchup

import (
	"maps"
	"slices"
	"strconv"

	"github.com/zkcontroller/zkcontroller/internal/inspect/brokermeta"
	"github.com/zkcontroller/zkcontroller/internal/inspect/zkmeta"
	"github.com/zkcontroller/zkcontroller/internal/rules/quota"
	"github.com/zkcontroller/zkcontroller/kafka"
	"github.com/zkcontroller/zkcontroller/zkpaths"
)

// Replica is a replica that is not in sync.
type Replica struct {
	Partition      kafka.TopicPartition
	Broker, Leader kafka.BrokerID
	TopicConfig    map[string]string // for its throttles; may be nil
}

// Reading is the state of some replicas at one time.
type Reading struct {
	// Unknown has the brokers that did not report a size that is needed, in order. Without them
	// a distance is only a lower bound.
	Unknown []kafka.BrokerID

	copies map[location]progress
}

type location struct {
	partition kafka.TopicPartition
	broker    kafka.BrokerID
}

// progress is how far one replica has come.
type progress struct {
	leader           kafka.BrokerID
	size, leaderSize int64 // the latter may be unknownSize
	// The throttles on the way, in bytes a second; 0 if there is none or it is not known.
	receiveRate, sendRate int64
}

const unknownSize = -1

// lacks is never negative, although a replica is larger than its leader until it is compacted too.
func (p progress) lacks() int64 { return max(0, p.leaderSize-p.size) }

// Measure looks the replicas up in the brokers' log directories. zk has the rates of the throttles, which
// brokers do not show. It may be nil.
func Measure(replicas []Replica, answers *brokermeta.Cluster, zk *zkmeta.Cluster) Reading {
	r := Reading{copies: make(map[location]progress, len(replicas))}
	sizes, rates := sizesOf(replicas, answers), throttles{zk, answers, map[throttleList]quota.Replicas{}}
	unknown := map[kafka.BrokerID]bool{}
	for _, replica := range replicas {
		if b := answers.Broker(replica.Broker); b == nil || !b.LogDirs.Known {
			unknown[replica.Broker] = true
			continue
		}
		at := location{replica.Partition, replica.Broker}
		p := progress{
			leader:      replica.Leader,
			size:        max(0, sizes[at]), // the broker may not have created it yet
			leaderSize:  sizes[location{replica.Partition, replica.Leader}],
			receiveRate: rates.of(replica, "follower", replica.Broker),
			sendRate:    rates.of(replica, "leader", replica.Leader),
		}
		if p.leaderSize == unknownSize {
			unknown[replica.Leader] = true
		}
		r.copies[at] = p
	}
	r.Unknown = slices.Sorted(maps.Keys(unknown))
	return r
}

// Left returns the distance of all brokers together.
func (r Reading) Left() (bytes int64) {
	for _, p := range r.copies {
		bytes += p.lacks()
	}
	return bytes
}

// sizesOf keeps only the sizes that are needed, since a broker may have 100,000 other replicas.
func sizesOf(replicas []Replica, answers *brokermeta.Cluster) map[location]int64 {
	sizes, brokers := map[location]int64{}, map[kafka.BrokerID]bool{}
	for _, r := range replicas {
		for _, id := range []kafka.BrokerID{r.Broker, r.Leader} {
			sizes[location{r.Partition, id}], brokers[id] = unknownSize, true
		}
	}
	for id := range brokers {
		for _, stored := range answers.Broker(id).Replicas() {
			at := location{stored.TopicPartition, id}
			if _, needed := sizes[at]; needed {
				sizes[at] = stored.Size
			}
		}
	}
	return sizes
}

// throttles finds the rates that apply to replicas.
type throttles struct {
	zk      *zkmeta.Cluster
	answers *brokermeta.Cluster
	parsed  map[throttleList]quota.Replicas
}

type throttleList struct {
	topic, role string
	broker      kafka.BrokerID
}

// of returns the rate that limits a broker as the replica's "leader" or "follower", or 0.
func (t throttles) of(r Replica, role string, id kafka.BrokerID) int64 {
	key := throttleList{r.Partition.Topic, role, id}
	listed, ok := t.parsed[key]
	if !ok {
		listed, _ = quota.ParseReplicas(r.TopicConfig[role+".replication.throttled.replicas"], id)
		t.parsed[key] = listed
	}
	if t.zk == nil || !listed.Has(r.Partition.Partition) {
		return 0
	}
	entities := []string{strconv.Itoa(int(id))}
	if b := t.answers.Broker(id); b != nil && b.Release.AtLeast(kafka.V3_9IV0) { // older ones may ignore a default rate
		entities = append(entities, zkpaths.DefaultEntity)
	}
	for _, entity := range entities {
		config := t.zk.BrokerConfigs[entity]
		if config == nil {
			continue
		}
		value, isSet := config.Payload[role+".replication.throttled.rate"]
		if isSet || config.Status == zkmeta.Unusable {
			rate, _ := strconv.ParseInt(value, 10, 64)
			return max(0, rate)
		}
	}
	return 0
}
