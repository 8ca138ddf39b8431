package roundtrips

import (
	"slices"
	"time"

	"github.com/zkcontroller/zkcontroller/internal/messages/events"
	"github.com/zkcontroller/zkcontroller/kafka"
	"github.com/zkcontroller/zkcontroller/zkpaths"
)

// alterISRs queues one AlterPartition from each leader, for all its partitions.
func (r *rig) alterISRs(isr func(partition) ids) {
	var requests []events.Event
	all := r.partitions()
	for _, b := range r.brokers.live {
		request := events.AlterPartition{Broker: b.ID, BrokerEpoch: b.Epoch, Version: 1,
			Reply: func(code kafka.ErrorCode, _ []events.AlterPartitionResult) { r.replied(code) }}
		for _, p := range all {
			if p.Leader == b.ID {
				request.Partitions = append(request.Partitions, events.AlterPartitionRow{Topic: p.Topic, Partition: p.Partition,
					LeaderEpoch: p.LeaderEpoch, ISR: isr(p), ZKVersion: p.ZKVersion})
			}
		}
		if len(request.Partitions) > 0 {
			requests = append(requests, request)
		}
	}
	r.send(requests...)
}

// writeISRs changes all ISRs as leaders do before Kafka 2.7.
func (r *rig) writeISRs(isr func(partition) ids) {
	var writes []zkpaths.Write
	for _, p := range r.partitions() {
		state := p.Leadership
		state.ISR = isr(p)
		writes = append(writes, set(zkpaths.PartitionStatePath(p.TopicPartition), zkpaths.EncodePartitionState(state)))
	}
	r.write(writes...)
}

func allReplicas(p partition) ids { return p.Replicas }
func onlyLeader(p partition) ids  { return ids{p.Leader} }

func (r *rig) expectOnlyLeaders() {
	r.Helper()
	r.expect(r.size, "only the leader in the ISR", func(p partition) bool { return slices.Equal(p.ISR, ids{p.Leader}) })
}

func alterPartition(r *rig) {
	r.running()
	r.measure(func() { r.alterISRs(onlyLeader) })
	equal(r, "replies", r.replies, 3)
	r.expectOnlyLeaders()
}

func isrChangeNotification(r *rig) {
	r.options.Version = kafka.V2_6IV0
	r.running()
	r.writeISRs(onlyLeader)
	r.measure(func() {
		r.write(notify(zkpaths.ISRNotificationPrefix, zkpaths.EncodeISRNotification(names(r.partitions()))))
	})
	r.expectOnlyLeaders()
	r.expectEmpty(zkpaths.ISRNotifications)
}

// unbalanced starts a cluster in which the victim is in sync, but leads nothing. It returns the partitions that
// prefer the victim.
func (r *rig) unbalanced() []kafka.TopicPartition {
	r.state = func(replicas ids) kafka.LeaderAndISR {
		return kafka.LeaderAndISR{Leader: kafka.Without(replicas, ids{victim})[0], ISR: replicas}
	}
	r.running()
	return names(slices.DeleteFunc(r.partitions(), func(p partition) bool { return p.Leader == p.Replicas[0] }))
}

func (r *rig) electLeaders(request events.ElectLeaders) {
	request.Reply = func(code kafka.ErrorCode, _ []events.ElectionResult) { r.replied(code) }
	r.measure(func() { r.send(request) })
	equal(r, "replies", r.replies, 1)
}

func preferredElection(r *rig) {
	r.electLeaders(events.ElectLeaders{Partitions: r.unbalanced()})
	r.expectHealthy(r.size)
}

func preferredElectionByZnode(r *rig) {
	partitions := r.unbalanced()
	r.measure(func() { r.write(create(zkpaths.PreferredElection, zkpaths.EncodePreferredElection(partitions))) })
	r.expectHealthy(r.size)
	r.expectGone(zkpaths.PreferredElection)
}

func automaticPreferredElection(r *rig) {
	r.options.AutoRebalance, r.options.ImbalanceCheck = true, time.Hour
	r.unbalanced()
	r.measure(func() {}) // the timer is the cause
	r.expectHealthy(r.size)
}

// leaderless starts a cluster in which the victim is down, and was the last member of every ISR.
func (r *rig) leaderless() {
	r.state = func(ids) kafka.LeaderAndISR { return kafka.LeaderAndISR{Leader: kafka.NoLeader, ISR: ids{victim}} }
	r.populate(fewTopics)
	r.write(remove(zkpaths.BrokerPath(victim)))
	r.start()
}

func uncleanElection(r *rig) {
	r.leaderless()
	r.electLeaders(events.ElectLeaders{All: true, Unclean: true})
	r.expectVictimOut()
}

var allowUnclean = zkpaths.EncodeConfig(map[string]string{"unclean.leader.election.enable": "true"})

func configChanged(entity string) zkpaths.Write {
	return notify(zkpaths.ConfigChangePrefix, zkpaths.EncodeConfigChange(zkpaths.ConfigChange{EntityPath: entity}))
}

func topicConfigChange(r *rig) {
	r.leaderless()
	topic := topicName(0)
	r.measure(func() { r.write(set(zkpaths.TopicConfigPath(topic), allowUnclean), configChanged("topics/"+topic)) })
	r.expect(r.size, "a leader only in "+topic, func(p partition) bool { return (p.Leader != kafka.NoLeader) == (p.Topic == topic) })
}

func brokerConfigChange(r *rig) {
	r.leaderless()
	entity := "brokers/" + zkpaths.DefaultEntity
	r.measure(func() { r.write(create(zkpaths.EntityConfigPath(entity), allowUnclean), configChanged(entity)) })
	r.expectVictimOut()
}
