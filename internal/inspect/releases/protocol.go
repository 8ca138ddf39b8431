package releases

import (
	"fmt"
	"slices"
	"strings"

	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/zkcontroller/zkcontroller/internal/base/humanize"
	"github.com/zkcontroller/zkcontroller/internal/base/slicesx"
	"github.com/zkcontroller/zkcontroller/internal/inspect/brokermeta"
	"github.com/zkcontroller/zkcontroller/internal/inspect/zkmeta"
	"github.com/zkcontroller/zkcontroller/internal/rules/apiversions"
	"github.com/zkcontroller/zkcontroller/kafka"
)

// Mismatch is a protocol version whose requests some brokers cannot read.
type Mismatch struct {
	Protocol Group[kafka.ProtocolVersion] // and the brokers that speak it
	Oldest   Group[kafka.ProtocolVersion] // the oldest release that cannot read it
	Pin      kafka.ProtocolVersion        // the protocol version to go back to
}

// String continues a finding that has named the brokers with the protocol version.
func (m Mismatch) String() string {
	speak := "it speaks"
	if len(m.Protocol.Brokers) > 1 {
		speak = "they speak"
	}
	return fmt.Sprintf("%s protocol %s, which the release of %s (%s) cannot read",
		speak, Name(m.Protocol.Value), humanize.Brokers(m.Oldest.Brokers), Name(m.Oldest.Value))
}

// Name returns a version as people write it: 2.8 for 2.8-IV1, but 2.8-IV0 as it is.
func Name(v kafka.ProtocolVersion) string {
	short, _, _ := strings.Cut(v.String(), "-")
	if meant, _ := kafka.ParseProtocolVersion(short); meant == v {
		return short
	}
	return v.String()
}

// TooNew finds the brokers that were upgraded without keeping the old inter.broker.protocol.version.
func TooNew(zk *zkmeta.Cluster, brokers []brokermeta.Broker) (all []Mismatch) {
	brokers = kafkaBrokers(zk, brokers)
	for _, protocol := range groupBy(brokers, (*brokermeta.Broker).ProtocolVersion) {
		old := slicesx.Filter(brokers, func(b brokermeta.Broker) bool {
			release, known := releaseOf(&b)
			return known && !reads(release, protocol.Value)
		})
		if old == nil {
			continue
		}
		m := Mismatch{Protocol: protocol, Oldest: lowest(groupBy(old, releaseOf))}
		m.Pin = m.Oldest.Value
		if own := groupBy(old, (*brokermeta.Broker).ProtocolVersion); own != nil && lowest(own).Value.Less(m.Pin) {
			m.Pin = lowest(own).Value
		}
		all = append(all, m)
	}
	return all
}

// interBroker has the requests of followers and of the controller. Kafka does not negotiate their versions: it sends
// the newest of the release that its protocol version names, and an older broker closes the connection.
var interBroker = []kmsg.Key{kmsg.Fetch, kmsg.ListOffsets, kmsg.OffsetForLeaderEpoch, kmsg.LeaderAndISR, kmsg.StopReplica, kmsg.UpdateMetadata}

// reads reports whether a release serves the requests of a protocol version. A lower bound from ApiVersions is
// as good as the true release here, since it serves every request version that the broker does.
func reads(release, protocol kafka.ProtocolVersion) bool {
	if release.AtLeast(protocol) {
		return true
	}
	served, sent := apiversions.Of(release), apiversions.Of(protocol)
	return !slices.ContainsFunc(interBroker, func(key kmsg.Key) bool {
		highest, _ := served.LookupMaxKeyVersion(key.Int16())
		version, _ := sent.LookupMaxKeyVersion(key.Int16())
		return highest < version
	})
}

// releaseOf returns the oldest release that a broker can have. None starts with a protocol version above its own.
func releaseOf(b *brokermeta.Broker) (_ kafka.ProtocolVersion, known bool) {
	release, known := releaseByRequests(b)
	if protocol, _ := b.ProtocolVersion(); release.Less(protocol) {
		release = protocol
	}
	return release, known
}

func releaseByRequests(b *brokermeta.Broker) (_ kafka.ProtocolVersion, known bool) {
	return b.Release, b.Release != kafka.ProtocolVersion{}
}

func lowest(groups []Group[kafka.ProtocolVersion]) Group[kafka.ProtocolVersion] {
	low := groups[0]
	for _, g := range groups {
		if g.Value.Less(low.Value) {
			low = g
		}
	}
	return low
}

// KafkaOnlyKey tells Kafka from zkcontroller's brokers and controllers, which negotiate their request versions. Kafka
// describes every key that it knows. They describe only those that they use or were given, and nobody sets this one.
const KafkaOnlyKey = "delete.records.purgatory.purge.interval.requests"

// kafkaBrokers returns the brokers that may be Kafka's in ZooKeeper mode. One in KRaft mode has no
// registration, and hides the controller's requests, so it can seem older than it is.
func kafkaBrokers(zk *zkmeta.Cluster, brokers []brokermeta.Broker) []brokermeta.Broker {
	return slicesx.Filter(brokers, func(b brokermeta.Broker) bool {
		_, described := b.Settings.Value[KafkaOnlyKey]
		emulated := b.Settings.Known && !described
		return zk.Broker(b.ID) != nil && !emulated
	})
}
