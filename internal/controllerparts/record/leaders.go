package record

import (
	"encoding/binary"
	"slices"

	"github.com/sirupsen/logrus"

	"github.com/zkcontroller/zkcontroller/internal/base/slicesx"
	"github.com/zkcontroller/zkcontroller/kafka"
	"github.com/zkcontroller/zkcontroller/statemachine"
	"github.com/zkcontroller/zkcontroller/zkpaths"
)

// LeaderLog logs who leads each partition, why, and with which ISR (docs/running.md#who-led-a-partition).
//
// It leaves no change out. A line costs more than the write that it reports, so partitions with the same change share
// one. Lines are held only until the next read or write, or the end of the event. That keeps the lines of a partition
// in order, and none waits for a ZooKeeper that is down.
type LeaderLog struct {
	state *statemachine.Context
	log   logrus.FieldLogger
	on    bool // the level of the lines is enabled
	event string

	inLargeLoad bool

	lines []leaderLine
	index map[leaderChange]int // into lines

	// uncached has the states that were logged, but are not in Partition.Leadership. Without it, each further read
	// would log them again.
	uncached map[*statemachine.Partition]kafka.LeaderAndISR
}

// The messages differ from the brokers', because a broker that is the controller writes both to one log.
const (
	leaderElected     = "elected leader"
	leaderUnconfirmed = "elected leader, but ZooKeeper has not confirmed it"
	leaderRemoved     = "removed leader"
	isrWritten        = "wrote ISR"
	stateRead         = "read leader and ISR"
	largeLoad         = "reading leaders and ISRs; level debug logs each"
)

// maxLoggedLoad is the most partitions whose states a new controller logs at level info.
const maxLoggedLoad = 1000

// namesPerLine keeps a line below the 16 KiB at which Docker splits it, even with the longest topic names.
const namesPerLine = 50

// leaderChange is what the partitions of a line have in common.
type leaderChange struct {
	message, cause               string
	previous, leader             kafka.BrokerID
	isr                          string // encoded, since a key cannot hold a slice
	leaderEpoch, controllerEpoch int32
	unclean                      bool
}

type leaderLine struct {
	leaderChange
	members    []kafka.BrokerID // of the ISR
	partitions []kafka.TopicPartition
}

func (l *LeaderLog) BeginEvent(event string) {
	l.on, l.event = enabled(l.log, l.level()), event
}

// BeginLoad precedes a new controller's read of all states. Where replicas are scattered, few partitions share a
// line, so a large cluster's lines would delay the first elections, and push them beyond journald's rate limit.
func (l *LeaderLog) BeginLoad(partitions int) {
	if partitions > maxLoggedLoad {
		l.setLargeLoad(true)
		l.log.WithFields(logrus.Fields{"controller_epoch": l.state.Epoch, "partitions": partitions}).Info(largeLoad)
	}
}

// EndLoad follows that read.
func (l *LeaderLog) EndLoad() { l.setLargeLoad(false) }

func (l *LeaderLog) setLargeLoad(large bool) {
	l.Flush()
	l.inLargeLoad = large
	l.on = enabled(l.log, l.level())
}

func (l *LeaderLog) level() logrus.Level {
	if l.inLargeLoad {
		return logrus.DebugLevel
	}
	return logrus.InfoLevel
}

func (l *LeaderLog) EndEvent(active bool) {
	l.Flush()
	if !active {
		l.uncached = nil
	}
}

// committed logs the settled changes of a plan. zk has the states that they were planned from.
func (l *LeaderLog) committed(done []statemachine.PartitionChange, why Reason, zk map[*statemachine.Partition]statemachine.ZKState) {
	for _, ch := range done {
		if ch.Leadership == nil {
			continue
		}
		before := zk[ch.Partition].Leadership
		if why.Elects || ch.Leadership.Leader != before.Leader {
			l.elected(leaderElected, ch, why, before)
		} else {
			l.Wrote(ch.Partition, before, *ch.Leadership, why)
		}
	}
}

// Unconfirmed logs the elections of a plan whose write has ended with an error. Any of them may have been stored.
func (l *LeaderLog) Unconfirmed(plan *statemachine.PartitionPlan, why Reason, zk map[*statemachine.Partition]statemachine.ZKState) {
	allStored := make([]zkpaths.Outcome, len(plan.Writes))
	for _, ch := range plan.Settle(allStored).Done {
		if ch.Leadership != nil {
			l.elected(leaderUnconfirmed, ch, why, zk[ch.Partition].Leadership)
		}
	}
}

func (l *LeaderLog) elected(message string, ch statemachine.PartitionChange, why Reason, before kafka.Leadership) {
	if ch.IsNew {
		why, before.Leader = FirstLeader, kafka.NoLeader
	}
	delete(l.uncached, ch.Partition)
	change := leaderChange{message: message, cause: why.Cause, previous: before.Leader, leaderEpoch: ch.Leadership.LeaderEpoch, unclean: ch.Unclean}
	l.add(ch.Partition, change, ch.Leadership.LeaderAndISR)
}

// Wrote logs a write that elects nobody, unless it has only raised the leader epoch.
func (l *LeaderLog) Wrote(p *statemachine.Partition, before, after kafka.Leadership, why Reason) {
	delete(l.uncached, p)
	if sameLeaderAndISR(before.LeaderAndISR, after.LeaderAndISR) {
		return
	}
	change := leaderChange{message: isrWritten, cause: why.Cause, previous: before.Leader, leaderEpoch: after.LeaderEpoch}
	if after.Leader != before.Leader {
		change.message = leaderRemoved
	}
	l.add(p, change, after.LeaderAndISR)
}

// Read logs a state that another client has written: a leader, or an earlier controller. cached says whether the
// caller is about to put it into p. The line has no leader epoch, so that more partitions share it.
func (l *LeaderLog) Read(p *statemachine.Partition, zk statemachine.ZKState, cached bool) {
	if !l.on || zk.Err != nil {
		return
	}
	last, known := l.uncached[p]
	if !known {
		last, known = p.LeaderAndISR, p.HasLeadership
	}
	isNews := !known || !sameLeaderAndISR(last, zk.LeaderAndISR)
	if isNews {
		l.add(p, leaderChange{message: stateRead}, zk.LeaderAndISR)
	}
	if cached {
		delete(l.uncached, p)
	} else if isNews {
		if l.uncached == nil {
			l.uncached = map[*statemachine.Partition]kafka.LeaderAndISR{}
		}
		l.uncached[p] = zk.LeaderAndISR
	}
}

func sameLeaderAndISR(a, b kafka.LeaderAndISR) bool {
	return a.Leader == b.Leader && slices.Equal(a.ISR, b.ISR)
}

// add completes a change with the new state, and puts p on its line.
func (l *LeaderLog) add(p *statemachine.Partition, change leaderChange, state kafka.LeaderAndISR) {
	if !l.on {
		return
	}
	isr := make([]byte, 0, 32)
	for _, id := range state.ISR {
		isr = binary.AppendVarint(isr, int64(id))
	}
	change.leader, change.isr, change.controllerEpoch = state.Leader, string(isr), l.state.Epoch
	i, ok := l.index[change]
	if !ok {
		if l.index == nil {
			l.index = map[leaderChange]int{}
		}
		i = len(l.lines)
		l.index[change] = i
		l.lines = append(l.lines, leaderLine{leaderChange: change, members: append([]kafka.BrokerID{}, state.ISR...)})
	}
	l.lines[i].partitions = append(l.lines[i].partitions, p.TopicPartition)
}

// Flush writes the lines that are held.
func (l *LeaderLog) Flush() {
	for _, line := range l.lines {
		fields := logrus.Fields{"event": l.event, "controller_epoch": line.controllerEpoch, "leader": line.leader, "isr": line.members}
		if line.message != stateRead {
			fields["cause"], fields["leader_epoch"] = line.cause, line.leaderEpoch
		}
		if line.message != stateRead && line.message != isrWritten {
			fields["previous_leader"] = line.previous
		}
		if line.unclean {
			fields["unclean"] = true
		}
		for chunk := range slices.Chunk(line.partitions, namesPerLine) {
			fields["topic_partitions"] = slicesx.Map(chunk, kafka.TopicPartition.String)
			l.log.WithFields(fields).Log(l.level(), line.message)
		}
	}
	l.lines, l.index = nil, nil
}
