package isr

import "github.com/zkcontroller/zkcontroller/kafka"

// Rules has what differs between Kafka's releases. In 3.9, all but the first two are true.
type Rules struct {
	MessageLag            bool // before 0.9: a follower also leaves by replica.lag.max.messages
	ForgetsOnRefusal      bool // before 2.4: a refused fetch wipes the follower's position
	PreviousFetch         bool // from 0.10.2: to reach the end as of the previous fetch counts as catching up
	ResetsLagClocks       bool // from 0.10.2: a new leader epoch resets when each follower last caught up
	WaitsForOutsiders     bool // from 0.10.2: the high watermark waits for a follower that is about to join
	JoinsAtEpochStart     bool // from 2.1 (in Kafka also 2.0.1): a follower must reach the start of the leader epoch to join
	EqualEndsStay         bool // from 2.1: a follower that has every record stays in the ISR
	InvalidRequestIsFinal bool // from 3.2: a change that gets INVALID_REQUEST is not sent again
	KnowsIneligible       bool // from 3.3: INELIGIBLE_REPLICA, UNKNOWN_TOPIC_ID and NEW_LEADER_ELECTED are final too
	KeepsLeaderEnd        bool // from 3.3: the leader's end as of a follower's last fetch never falls; see also resetReplicaState
	JoinersMustLive       bool // from 3.3: only a live broker joins
	PartitionEpochGuard   bool // from 3.3: a LeaderAndIsr with an older partition epoch is ignored
	OutsidersMustLive     bool // from 3.6: the high watermark waits for no follower that cannot join
	EffectiveMinISR       bool // from 3.7: the high watermark stands still below min.insync.replicas
}

// RulesOf returns the rules of a release.
func RulesOf(release kafka.ProtocolVersion) Rules {
	from := func(major, minor int) bool {
		return release.AtLeast(kafka.ProtocolVersion{Major: major, Minor: minor})
	}
	return Rules{
		MessageLag:            !from(0, 9),
		ForgetsOnRefusal:      !from(2, 4),
		PreviousFetch:         release.AtLeast(kafka.V0_10_2IV0),
		ResetsLagClocks:       release.AtLeast(kafka.V0_10_2IV0),
		WaitsForOutsiders:     release.AtLeast(kafka.V0_10_2IV0),
		JoinsAtEpochStart:     from(2, 1),
		EqualEndsStay:         from(2, 1),
		InvalidRequestIsFinal: from(3, 2),
		KnowsIneligible:       from(3, 3),
		KeepsLeaderEnd:        from(3, 3),
		JoinersMustLive:       from(3, 3),
		PartitionEpochGuard:   from(3, 3),
		OutsidersMustLive:     from(3, 6),
		EffectiveMinISR:       from(3, 7),
	}
}
