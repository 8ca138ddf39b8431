package sim

import "github.com/zkcontroller/zkcontroller/kafka"

// release says where a Kafka release checks control requests otherwise than the newest one (spec/broker.md §9).
// The zero value is the newest release.
type release struct {
	ignoresBrokerEpoch       bool // before 2.2, requests have no broker epoch
	refusesHigherBrokerEpoch bool // 2.2 to 2.5.0
	ignoresStopEpoch         bool // before 2.6, StopReplica has no leader epoch
	refusesEqualStopEpoch    bool // 2.6.0 to 3.4.0
	takesOlderPartitionEpoch bool // before 3.3
}

// firstReleaseWith returns the oldest release that can run a protocol version, or the newest for no version.
func firstReleaseWith(v kafka.ProtocolVersion) release {
	if v == (kafka.ProtocolVersion{}) {
		return release{}
	}
	before := func(major, minor int) bool { return v.Less(kafka.ProtocolVersion{Major: major, Minor: minor}) }
	return release{
		ignoresBrokerEpoch:       before(2, 2),
		refusesHigherBrokerEpoch: !before(2, 2) && before(2, 6),
		ignoresStopEpoch:         before(2, 6),
		refusesEqualStopEpoch:    !before(2, 6) && before(3, 5),
		takesOlderPartitionEpoch: before(3, 3),
	}
}

// alterPartitionVersion returns the newest AlterPartition version with topic names that firstReleaseWith(v) sends.
func alterPartitionVersion(v kafka.ProtocolVersion) int16 {
	if v.Less(kafka.V3_2IV0) {
		return 0
	}
	return 1
}

// fencesStop reports whether a replica in the leader epoch current refuses a StopReplica.
func (r release) fencesStop(requested, current int32) bool {
	switch {
	case r.ignoresStopEpoch, requested < 0: // a topic's deletion has a negative epoch
		return false
	case requested == current:
		return r.refusesEqualStopEpoch
	}
	return requested < current
}
