package doctor

import (
	"fmt"
	"slices"

	"github.com/zkcontroller/zkcontroller/internal/base/slicesx"
	"github.com/zkcontroller/zkcontroller/internal/inspect/report"
	"github.com/zkcontroller/zkcontroller/internal/inspect/zkmeta"
	"github.com/zkcontroller/zkcontroller/kafka"
	"github.com/zkcontroller/zkcontroller/statemachine"
	"github.com/zkcontroller/zkcontroller/zkpaths"
)

// outcome plays actions on the facts, and collects the risks of each replica that comes to lead. Like rehearse,
// it leaves the choice of leaders to the controller's own state machine. Unlike rehearse, it copies only the
// partitions that the actions touch, since a report has many remedies.
type outcome struct {
	*check
	running map[kafka.BrokerID]bool // the brokers that were started or stopped
	emptied map[kafka.BrokerID]func(partition) bool
	kept    map[string]bool // topics whose marker was deleted
	played  map[kafka.TopicPartition]*played
	elector *statemachine.Context
	// behindConsumers has the leaders that have lost records which a group had read.
	behindConsumers map[kafka.BrokerID]bool
	// reelected is set after a controller election. The winner may be a broker, which has no guard against lost disks.
	reelected bool
	risks     []risk
}

// played is a partition as the actions have left it. The embedded one is as it was read.
type played struct {
	partition
	replicas ids
	state    kafka.LeaderAndISR
	stateful bool
	judged   ids // the leaders whose risks are known
}

// risksOf returns what can be lost by a course. Brokers that are started or stopped by hand are taken one at a time.
func (c *check) risksOf(actions []action) (all []risk) {
	if !c.hasBrokers || c.kraft() {
		return nil
	}
	if slices.ContainsFunc(actions, func(a action) bool { return a.brokers == nil && a.kind != report.Read }) {
		return c.play(actions)
	}
	for _, id := range slicesx.Distinct(slices.Concat(slicesx.Map(actions, func(a action) ids { return a.brokers })...)) {
		own := slicesx.Filter(actions, func(a action) bool { return slices.Contains(a.brokers, id) })
		for i := range own {
			own[i].brokers = ids{id}
		}
		key := fmt.Sprint(own) // many findings have the same broker started
		if _, ok := c.knownRisks[key]; !ok {
			c.knownRisks[key] = c.play(own)
		}
		all = append(all, c.knownRisks[key]...)
	}
	return all
}

func (c *check) play(actions []action) []risk {
	o := &outcome{check: c, running: map[kafka.BrokerID]bool{}, emptied: map[kafka.BrokerID]func(partition) bool{}, kept: map[string]bool{},
		played: map[kafka.TopicPartition]*played{}, elector: statemachine.NewContext(false, true)}
	o.behindConsumers = c.leadersBehindConsumers()
	for _, a := range actions {
		o.apply(a)
	}
	return o.risks
}

func (o *outcome) apply(a action) {
	switch a.kind {
	case report.StartBroker, report.StartEmpty, report.Renumber:
		for _, id := range a.brokers {
			o.start(id, a)
		}
	case report.StopBroker:
		for _, id := range a.brokers {
			o.stop(id)
		}
	case report.Write:
		if id, _ := zkpaths.ParseBrokerPath(a.path); a.deregisters() { // to the controller, the broker has stopped
			o.stop(id)
		}
	case report.RemoveFolders:
		o.removeFolders(a)
	case report.ElectController:
		o.electController()
	case report.ElectUnclean:
		for _, p := range o.named(a) {
			o.electLongest(p)
		}
	case report.ElectPreferred:
		for _, p := range o.each(o.exposure().partitions) {
			if len(p.replicas) > 0 && p.stateful && p.state.Leader != p.replicas[0] && o.online(p, p.replicas[0]) {
				o.elect(p, statemachine.PreferredElection)
			}
		}
		o.raiseAnyEpoch()
	case report.Reassign:
		o.raiseAnyEpoch()
	case report.WriteState:
		for _, p := range o.named(a) {
			o.writeState(p, a.data)
		}
	case report.WriteAssignment:
		o.writeAssignment(a)
	case report.KeepTopic:
		o.kept[topicOf(a.path)] = true
	case report.CancelReassignment:
		for _, p := range o.named(a) {
			if !o.cancelKeepsCopy(p.partition) {
				o.add(p, p.Leader(), deletesCopies, p.Adding)
			}
		}
	}
}

// raiseAnyEpoch is for a command that chooses its partitions when it runs, which may be after earlier steps have changed them.
func (o *outcome) raiseAnyEpoch() {
	for _, p := range o.each(slicesx.Filter(o.exposure().partitions, o.leaderInDoubt)) {
		o.leads(p, p.Leader())
	}
}

// each leaves out the topics that are being deleted.
func (o *outcome) each(ps []partition) (all []*played) {
	for _, p := range ps {
		if p.topic.Deleting && !o.kept[p.topic.Name] {
			continue
		}
		if o.played[p.id()] == nil {
			o.played[p.id()] = &played{partition: p, replicas: p.Replicas, stateful: p.hasState(), state: kafka.LeaderAndISR{Leader: p.Leader(), ISR: p.isr()}}
		}
		all = append(all, o.played[p.id()])
	}
	return all
}

func (o *outcome) named(a action) []*played { return o.each(o.existing(a.partitions)) }

func (f *facts) existing(tps []kafka.TopicPartition) (all []partition) {
	for _, tp := range tps {
		if p := f.cluster.Partition(tp); p != nil {
			all = append(all, partition{f.cluster.Topic(tp.Topic), p})
		}
	}
	return all
}

func (o *outcome) online(p *played, id kafka.BrokerID) bool {
	running, changed := o.running[id]
	if !changed {
		running = o.eligible.Registered(id)
	}
	switch {
	case !running || !o.failed(p.partition, id):
		return running
	case o.guarded(id):
		return o.reelected || o.lacks(p, id) // the latter has a new folder
	}
	return changed // a restart brings a log directory back
}

func (o *outcome) lacks(p *played, id kafka.BrokerID) bool {
	return o.emptied[id] != nil && o.emptied[id](p.partition)
}

func (o *outcome) empty(id kafka.BrokerID, tps []kafka.TopicPartition) {
	some := map[kafka.TopicPartition]bool{}
	for _, tp := range tps {
		some[tp] = true
	}
	o.emptied[id] = func(p partition) bool { return len(some) == 0 || some[p.id()] }
}

func (o *outcome) start(id kafka.BrokerID, a action) {
	o.running[id] = true
	switch a.kind {
	case report.StartEmpty:
		o.empty(id, a.partitions)
	case report.Renumber:
		o.emptied[id] = func(p partition) bool {
			return !slices.ContainsFunc(a.from, func(other kafka.BrokerID) bool { return o.logOf(p, other) != noFolder })
		}
	}
	if !o.hasController() {
		o.electController()
	}
	for _, p := range o.each(o.exposure().onBroker[id]) {
		leaderless := !o.online(p, p.state.Leader)
		if leaderless && p.hasState() && !o.reelected && !o.lacks(p, id) && o.absent(id) && o.forgotten(p.topic) {
			o.add(p, kafka.NoLeader, stillDeleting, ids{id})
		}
		switch {
		case o.lacks(p, id) && (slices.Contains(p.state.ISR, id) || leaderless || p.state.Leader == id):
			// ZooKeeper cannot tell it from the broker that it replaces, and settings that doctor has not seen may let it lead.
			o.leads(p, id)
		case leaderless:
			o.elect(p, statemachine.OfflineElection)
		case a.kind == report.Renumber: // its folders have been strays, and nobody has compared them with the leader's
			o.addIfAny(p, p.state.Leader, mayHaveMore, slicesx.Filter(a.from, func(other kafka.BrokerID) bool { return !o.logOf(p.partition, other).nothing() }))
		case !o.lacks(p, id):
			o.follows(p, id)
		}
	}
	o.retryOffline()
}

// retryOffline does what a controller does when any broker comes or goes: it tries all offline partitions.
func (o *outcome) retryOffline() {
	for _, p := range o.each(o.exposure().pending) {
		if !o.online(p, p.state.Leader) {
			o.elect(p, statemachine.OfflineElection)
		} else if o.disputed(p.partition, p.state.Leader) {
			o.leads(p, p.state.Leader)
		}
	}
}

func (o *outcome) stop(id kafka.BrokerID) {
	o.running[id] = false
	if node := o.cluster.Controller; node.Status == zkmeta.Present && node.Payload.Broker == id {
		o.electController()
	}
	for _, p := range o.each(o.exposure().onBroker[id]) {
		o.dropOffline(p)
	}
	o.retryOffline()
}

func (o *outcome) electController() {
	o.reelected = true
	// It begins the moves that are requested. That raises the leader epoch, and can make a replica of any leader in the znode.
	for _, p := range o.each(slicesx.Filter(o.exposure().partitions, func(p partition) bool { return o.requested[p.id()] != nil && !p.Reassigning() })) {
		p.replicas = slicesx.Distinct(slices.Concat(p.replicas, o.requested[p.id()]))
		if p.hasState() && p.state.Leader == p.Leader() && o.online(p, p.Leader()) && (p.leaderOutsideISR() || o.leaderInDoubt(p.partition)) {
			o.leads(p, p.Leader())
		}
	}
	written := slicesx.Filter(o.exposure().partitions, func(p partition) bool { return o.played[p.id()] != nil || o.kept[p.topic.Name] })
	for _, p := range o.each(slices.Concat(o.exposure().pending, written)) {
		if o.dropOffline(p); o.returnedUnnoticed(p.partition) && p.state.Leader == p.Leader() {
			o.leads(p, p.Leader())
		}
	}
	// A new controller tells each leader of the znodes to lead, which creates an empty log where there is none.
	for _, p := range o.each(slicesx.Filter(o.exposure().partitions, o.leaderMayLackLog)) {
		if p.state.Leader == p.Leader() && slices.Contains(p.replicas, p.Leader()) && o.online(p, p.Leader()) {
			o.leads(p, p.Leader())
		}
	}
}

func (c *check) leaderMayLackLog(p partition) bool {
	return p.hasState() && (!slices.Contains(p.Replicas, p.Leader()) || c.logOf(p, p.Leader()) == noFolder || c.disputed(p, p.Leader()))
}

// dropOffline does what a controller does about replicas that are offline. It raises the leader epoch, so the
// brokers then accept the leader of the znode, whoever wrote it.
func (o *outcome) dropOffline(p *played) {
	live := slicesx.Filter(p.state.ISR, func(id kafka.BrokerID) bool { return o.online(p, id) })
	switch {
	case !o.online(p, p.state.Leader):
		o.elect(p, statemachine.OfflineElection)
	case len(live) < len(p.state.ISR):
		if p.state.ISR = live; p.leaderOutsideISR() || o.leaderInDoubt(p.partition) {
			o.leads(p, p.state.Leader)
		}
	}
}

func (o *outcome) elect(p *played, strategy statemachine.Strategy) {
	if p.State.Status == zkmeta.Unusable && !p.stateful {
		return
	}
	state := kafka.Leadership{LeaderAndISR: p.state}
	if !p.stateful { // any replica may be the first leader
		state.ISR = p.replicas
	}
	live := slicesx.Filter(p.replicas, func(id kafka.BrokerID) bool { return o.online(p, id) })
	for _, id := range live {
		if !o.elector.Registered(id) {
			o.elector.SetBroker(kafka.Broker{ID: id})
		}
	}
	state.ISR = slicesx.Filter(state.ISR, func(id kafka.BrokerID) bool { return o.online(p, id) })
	e, ok := o.elector.Elect(&statemachine.Partition{TopicPartition: p.id(), Assignment: kafka.ReplicaAssignment{Replicas: live}}, state, strategy, o.mayAllowUnclean(p.topic))
	if ok {
		p.state, p.stateful = e.Leadership, true
		o.leads(p, p.state.Leader)
	} else if strategy == statemachine.OfflineElection {
		p.state.Leader = kafka.NoLeader
	}
}

// mayAllowUnclean also covers a configuration that could not be read.
func (f *facts) mayAllowUnclean(t *zkmeta.Topic) bool {
	return f.allowsUnclean(t) || t.Config.Status == zkmeta.Unusable
}

// electLongest relies on "elect unclean --longest", which refuses unless one live log contains all others.
func (o *outcome) electLongest(p *played) {
	live := slicesx.Filter(p.replicas, func(id kafka.BrokerID) bool { return o.online(p, id) })
	if !o.reelected {
		o.addIfAny(p, kafka.NoLeader, otherReplicas, slicesx.Filter(live, func(id kafka.BrokerID) bool {
			return o.unknownToController(p.partition, id) && !o.logOf(p.partition, id).nothing()
		}))
	}
	if len(live) > 0 {
		p.state = kafka.LeaderAndISR{Leader: live[0], ISR: live[:1]}
		o.add(p, live[0], outOfSync, slicesx.Filter(kafka.Without(o.holders(p, live[0]), live), func(h kafka.BrokerID) bool {
			return !slices.ContainsFunc(live, func(id kafka.BrokerID) bool { longer, _ := o.longer(p.partition, id, h); return longer })
		}))
	}
}

func (o *outcome) writeState(p *played, data []byte) {
	state, err := zkpaths.DecodePartitionState(p.id(), data, 0)
	if err != nil {
		return
	}
	p.state, p.stateful = state.LeaderAndISR, true
	if o.online(p, state.Leader) {
		o.confirms(p, state.Leader)
	}
}

func (o *outcome) writeAssignment(a action) {
	name, _ := zkpaths.ParseTopicPath(a.path)
	topic, _ := zkpaths.DecodeTopic(name, a.data)
	for _, assigned := range topic.Partitions {
		for _, p := range o.existing([]kafka.TopicPartition{{Topic: name, Partition: assigned.Partition}}) {
			if !slices.Equal(p.Replicas, assigned.Replicas) {
				for _, p := range o.each([]partition{p}) {
					p.replicas = assigned.Replicas
				}
			}
		}
	}
}

func (o *outcome) removeFolders(a action) {
	if len(a.partitions) == 0 {
		return
	}
	for _, id := range a.brokers {
		o.empty(id, a.partitions)
		for _, p := range o.named(a) {
			if !slices.Contains(p.brokers(), id) && !o.online(p, p.state.Leader) {
				o.add(p, kafka.NoLeader, deletesCopies, ids{id})
			}
		}
	}
}
