package rehearsal

import (
	"cmp"
	"slices"
	"strings"

	"github.com/zkcontroller/zkcontroller/internal/controllerparts/pending"
	"github.com/zkcontroller/zkcontroller/internal/inspect/zkmeta"
	"github.com/zkcontroller/zkcontroller/kafka"
	"github.com/zkcontroller/zkcontroller/zkpaths"
	"github.com/zkcontroller/zkcontroller/zkserver"
)

// observer follows the znodes of the copy. Its work is proportional to the
// writes, not to the size of the cluster.
type observer struct {
	partitions map[kafka.TopicPartition]*partition // those looked at so far
	touched    []*partition                        // since the last call of observe
	configs    map[string]map[string]string        // of the topics that the change configures
	current    Step
	lastPath   string // of the last write

	// smallestGuessedISR is the smallest size to which an ISR shrank whose min.insync.replicas
	// is only the assumed default, or 0.
	smallestGuessedISR int
}

// znodeState is what ZooKeeper says about a partition. It has no replicas if the
// partition does not exist.
type znodeState struct {
	kafka.ReplicaAssignment
	kafka.Leadership
	hasState bool
}

func (s *znodeState) dropState() {
	s.Leadership, s.hasState = kafka.Leadership{LeaderAndISR: kafka.LeaderAndISR{Leader: kafka.NoLeader}}, false
}

type partition struct {
	kafka.TopicPartition
	before, now znodeState

	wasLeaderless  bool // before the change, which is then not to blame
	wasShort       int  // the shortfall before the change
	matchesPlan    bool // a reassignment asks for the replicas that it has
	touched        bool
	unclean        bool    // a leader came from outside the ISR
	window         *Window // the one that is open
	epochs         int32   // how often the leader epoch was raised
	takeoverEpochs int32   // see noteTakeoverEpochs
}

// partition returns the record of tp. The first call notes the partition's
// condition, so it must precede whatever changes that.
func (r *rehearsal) partition(tp kafka.TopicPartition) *partition {
	p := r.partitions[tp]
	if p == nil {
		p = &partition{TopicPartition: tp}
		p.now.dropState()
		if read := r.cluster.Partition(tp); read != nil {
			p.now.ReplicaAssignment = read.ReplicaAssignment
			if read.State.Status == zkmeta.Present {
				p.now.Leadership, p.now.hasState = read.State.Payload, true
			}
		}
		r.rebase(p)
		r.partitions[tp] = p
	}
	return p
}

func (r *rehearsal) rebase(p *partition) {
	p.before, p.window, p.epochs, p.unclean = p.now, nil, 0, false
	p.wasLeaderless = p.now.hasState && !r.running(p.now.Leader)
	if p.wasShort = 0; p.now.hasState {
		p.wasShort = r.shortfall(p)
	}
}

// resetBaseline makes the present state the one that the report compares with.
func (r *rehearsal) resetBaseline() {
	for _, p := range r.partitions {
		r.rebase(p)
	}
	r.smallestGuessedISR = 0
	rep := r.report
	rep.Steps, rep.StepList, rep.WriteList, rep.Windows = 0, nil, nil, []*Window{}
	rep.Writes, rep.Requests = map[string]int{}, map[kafka.BrokerID]*Requests{}
}

// touch returns the record of tp and has the next call of observe look at it.
func (r *rehearsal) touch(tp kafka.TopicPartition) *partition {
	p := r.partition(tp)
	if !p.touched {
		p.touched, r.touched = true, append(r.touched, p)
	}
	return p
}

var opNames = map[zkserver.OpKind]string{zkserver.OpCreate: "create", zkserver.OpSet: "set", zkserver.OpDelete: "delete"}

func (r *rehearsal) onWrite(_ int64, op zkserver.Op, res zkserver.OpResult) {
	if op.Kind == zkserver.OpCheck || res.Code != zkserver.OK {
		return
	}
	r.lastWrite, r.lastPath = r.zk.Now, op.Path
	var kind string
	if tp, ok := zkpaths.ParsePartitionStatePath(op.Path); ok {
		kind = "state"
		r.stateWritten(r.touch(tp), op.Data, res.Stat.Version)
	} else if topic, ok := zkpaths.ParseTopicPath(op.Path); ok {
		kind = "topic"
		r.topicWritten(topic, op)
	} else {
		kind = kindOf(op.Path)
	}
	r.report.Writes[kind]++
	r.current.Writes++
	if r.opts.Writes {
		w := Write{Step: r.report.Steps, Op: opNames[op.Kind], Path: cmp.Or(res.Path, op.Path)}
		if kind != "config" {
			w.Data = string(op.Data)
		}
		r.report.WriteList = append(r.report.WriteList, w)
	}
}

var kindsByPrefix = [][2]string{{zkpaths.BrokerTopics, "directory"}, {zkpaths.BrokerIDs, "broker"},
	{pending.DeletionNotes, "other"}, {zkpaths.Admin, "request"},
	{zkpaths.Config, "config"}, {zkpaths.Controller, "controller"},
	{zkpaths.ISRNotifications, "notification"}, {zkpaths.LogDirNotifications, "notification"}}

func kindOf(path string) string {
	for _, row := range kindsByPrefix {
		if strings.HasPrefix(path, row[0]) {
			return row[1]
		}
	}
	return "other"
}

func (r *rehearsal) stateWritten(p *partition, data []byte, version int32) {
	next, err := zkpaths.DecodePartitionState(p.TopicPartition, data, version)
	if err != nil { // deleted
		p.now.dropState()
		return
	}
	if p.now.hasState {
		p.epochs += next.LeaderEpoch - p.now.LeaderEpoch
		p.unclean = p.unclean || next.Leader >= 0 && next.Leader != p.now.Leader && !slices.Contains(p.now.ISR, next.Leader)
	}
	if r.opts.Steps && next.Leader != p.now.Leader {
		r.current.Leaders = append(r.current.Leaders, LeaderChange{p.String(), p.now.Leader, next.Leader})
	}
	p.now.Leadership, p.now.hasState = next, true
}

func (r *rehearsal) topicWritten(name string, op zkserver.Op) {
	if t := r.cluster.Topic(name); t != nil && op.Kind == zkserver.OpDelete {
		for _, p := range t.Partitions {
			r.touch(kafka.TopicPartition{Topic: name, Partition: p.Partition}).now.ReplicaAssignment = kafka.ReplicaAssignment{}
		}
		return
	}
	topic, _ := zkpaths.DecodeTopic(name, op.Data) // written by the controller or by this package
	for _, p := range topic.Partitions {
		tp := kafka.TopicPartition{Topic: name, Partition: p.Partition}
		if read := r.cluster.Partition(tp); read == nil || r.partitions[tp] != nil || !read.Equal(p.ReplicaAssignment) {
			r.touch(tp).now.ReplicaAssignment = p.ReplicaAssignment
		}
	}
}

// moves returns the partitions that differ from the baseline.
func (r *rehearsal) moves() map[string]*Move {
	moves := map[string]*Move{}
	for tp, p := range r.partitions {
		was, now := &p.before, &p.now
		same := was.Equal(now.ReplicaAssignment) && was.Leader == now.Leader && slices.Equal(was.ISR, now.ISR)
		if same && p.epochs == 0 {
			continue
		}
		m := &Move{partition: tp, Add: notNil(kafka.Without(now.Replicas, was.Replicas)), Remove: notNil(kafka.Without(was.Replicas, now.Replicas)),
			Replicas: notNil(now.Replicas), PreferredBefore: first(was.Original()), PreferredAfter: first(now.Replicas),
			LeaderBefore: was.Leader, LeaderAfter: now.Leader, ISRAfter: notNil(now.ISR), LeaderEpochs: p.epochs, onlyEpoch: same && p.matchesPlan}
		if was.Reassigning() && slices.Contains(was.Original(), was.Leader) { // the znode has lost the original order
			m.PreferredBefore = was.Leader
		}
		moves[tp.String()] = m
	}
	return moves
}

func first(ids []kafka.BrokerID) kafka.BrokerID {
	if len(ids) == 0 {
		return kafka.NoLeader
	}
	return ids[0]
}

// notNil makes JSON show an empty list instead of null.
func notNil(ids []kafka.BrokerID) []kafka.BrokerID {
	if ids == nil {
		return []kafka.BrokerID{}
	}
	return ids
}
