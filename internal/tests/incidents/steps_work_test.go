package incidents

import (
	"context"
	"maps"
	"slices"
	"strings"
	"time"

	"github.com/zkcontroller/zkcontroller/internal/admin/adminzk"
	"github.com/zkcontroller/zkcontroller/internal/tests/testenv"
	"github.com/zkcontroller/zkcontroller/kafka"
	"github.com/zkcontroller/zkcontroller/zkpaths"
)

// moves is what a play knows of the reassignments of the current round.
type moves struct {
	topics    map[string]bool
	last      []string // the arguments of the step
	step      int      // its index
	version   int32    // of the topic's znode before it
	withdrawn bool
	underOurs bool                     // "run" had the role when the last one began
	sessions  map[kafka.BrokerID]int64 // of the brokers, when the first one began

	inSync map[kafka.TopicPartition]kafka.LeaderAndISR // the states before the last one, where its target was in sync
}

func newMoves() moves { return moves{topics: map[string]bool{}} }

func (p *play) topic(args []string) {
	name, lists := args[0], args[1:]
	if times, ok := strings.CutPrefix(lists[len(lists)-1], "x"); ok {
		lists = slices.Repeat(lists[:len(lists)-1], p.number(times))
	}
	p.createTopic(name, lists)
	// A follower that has not begun to fetch may not have its log yet.
	p.writeAll(p.partitions(name), 1)
}

// createTopic writes the znodes of a topic that has a partition for each list of replicas.
func (p *play) createTopic(name string, lists []string) {
	topic := zkpaths.Topic{Version: 1}
	for i, list := range lists {
		a := zkpaths.PartitionAssignment{Partition: int32(i)}
		a.Replicas = p.brokers(list)
		topic.Partitions = append(topic.Partitions, a)
		p.replicas[kafka.TopicPartition{Topic: name, Partition: a.Partition}] = a.Replicas
	}
	for _, w := range zkpaths.CreateTopic(name, topic, nil, false) {
		p.change(w)
	}
}

// setTopic does not overtake a plan, since their order decides which replicas an unclean election may choose.
func (p *play) setTopic(args []string) {
	if !p.moves.withdrawn {
		p.poll(momentToBegin, p.moveHasBegun)
	}
	p.set(zkpaths.TopicConfigPath(args[0]), args[1])
}

func (p *play) setBrokers(args []string) {
	ids := p.script.ids()
	if len(args) > 1 {
		ids = p.brokers(args[1])
	}
	for _, id := range ids {
		p.set(zkpaths.BrokerConfigPath(id), args[0])
	}
}

func (p *play) set(path, setting string) {
	ctx, cancel := context.WithTimeout(context.Background(), testenv.Patience)
	defer cancel()
	key, value, _ := strings.Cut(setting, "=")
	p.must(adminzk.AlterConfigs(ctx, p.zk(), adminzk.Edit{Path: path, Change: func(old map[string]string) (map[string]string, error) {
		config := map[string]string{}
		maps.Copy(config, old)
		config[key] = value
		return config, nil
	}}))
}

func (p *play) write(args []string) { p.writeAll(p.partitions(""), p.number(args[0])) }

func (p *play) writeAll(tps []kafka.TopicPartition, n int) {
	if taken, _ := p.writeUntil(time.Now().Add(time.Minute), tps, n, nil); taken < len(tps) {
		p.abandon("only %d of %d partitions take writes", taken, len(tps))
	}
	p.mark = time.Now()
}

func (p *play) move(args []string) {
	var plan []zkpaths.Reassignment
	for _, tp := range p.partitions(args[0]) {
		p.replicas[tp] = p.brokers(args[1])
		for _, id := range p.replicas[tp] {
			delete(p.kept, replica{tp, id})
		}
		plan = append(plan, zkpaths.Reassignment{Partition: tp, Replicas: p.replicas[tp]})
	}
	if p.moves.sessions == nil {
		p.moves.sessions = p.brokerSessions()
	}
	p.moves.topics[args[0]], p.moves.last, p.moves.underOurs = true, args, p.ours && isOurs(p.holder())
	p.moves.step, p.moves.version = p.step, p.read(zkpaths.TopicPath(args[0])).Stat.Version
	p.moves.inSync = p.states()
	maps.DeleteFunc(p.moves.inSync, func(tp kafka.TopicPartition, state kafka.LeaderAndISR) bool {
		return tp.Topic != args[0] || len(kafka.Without(p.replicas[tp], state.ISR)) > 0
	})
	if !p.follows.unread[p.step] {
		p.change(zkpaths.Write{Op: zkpaths.Create, Path: zkpaths.ReassignPartitions, Data: zkpaths.EncodeReassignments(plan)})
	}
}

// brokerSessions returns the sessions of the registered brokers.
func (p *play) brokerSessions() map[kafka.BrokerID]int64 {
	sessions := map[kafka.BrokerID]int64{}
	for _, id := range p.script.ids() {
		if node := p.read(zkpaths.BrokerPath(id)); node.Code == zkpaths.OK {
			sessions[id] = node.Stat.EphemeralOwner
		}
	}
	return sessions
}

func (p *play) awaitMove(args []string) {
	p.await("a move is completed", func() bool {
		for tp, a := range p.assignments(args[0]) {
			if slices.Equal(a.Replicas, p.replicas[tp]) {
				return true
			}
		}
		return false
	})
}

// assignments returns what a topic's znode says.
func (p *play) assignments(topic string) map[kafka.TopicPartition]kafka.ReplicaAssignment {
	t, _ := zkpaths.DecodeTopic(topic, p.read(zkpaths.TopicPath(topic)).Data) // a deleted one has none
	all := map[kafka.TopicPartition]kafka.ReplicaAssignment{}
	for _, a := range t.Partitions {
		all[kafka.TopicPartition{Topic: topic, Partition: a.Partition}] = a.ReplicaAssignment
	}
	return all
}

// withdraw races with the controller. The reference gets the result of our play: it is not asked for a move that
// never began there, and has a moment to begin one that did.
func (p *play) withdraw([]string) {
	if unread, known := p.follows.unread[p.moves.step]; known && !unread {
		p.poll(momentToBegin, p.moveHasBegun)
	}
	p.moves.withdrawn = true
	p.remove(zkpaths.ReassignPartitions)
	time.Sleep(50 * time.Millisecond) // the controller may have read the plan just before
	p.outcome.Cues.unread[p.moves.step] = !p.moveHasBegun()
}

// momentToBegin is long enough for a failover.
const momentToBegin = 300 * time.Millisecond

// moveHasBegun is also true if there is none.
func (p *play) moveHasBegun() bool {
	return p.moves.last == nil || p.read(zkpaths.TopicPath(p.moves.last[0])).Stat.Version != p.moves.version || p.moveHasShrunkISR()
}

// moveHasShrunkISR notices a move that only drops replicas. Before Kafka 2.4, that writes the topic's znode at its end.
func (p *play) moveHasShrunkISR() bool {
	for tp, before := range p.moves.inSync {
		if now := p.states()[tp]; now.LeaderEpoch > before.LeaderEpoch && len(now.ISR) < len(before.ISR) && len(kafka.Without(now.ISR, p.replicas[tp])) == 0 {
			return maps.Equal(p.brokerSessions(), p.moves.sessions) // or a failure may have done that
		}
	}
	return false
}

func (p *play) delete(args []string) {
	for _, tp := range p.partitions(args[0]) {
		delete(p.replicas, tp)
	}
	p.change(zkpaths.Write{Op: zkpaths.Create, Path: zkpaths.DeleteTopicPath(args[0])})
}

func (p *play) prefer([]string) {
	p.change(zkpaths.Write{Op: zkpaths.Create, Path: zkpaths.PreferredElection, Data: zkpaths.EncodePreferredElection(p.partitions(""))}, zkpaths.NodeExists)
}

// electUnclean does not wait for the answer, so that both plays go on at the same time.
func (p *play) electUnclean(args []string) {
	serving, tps := p.serving(), p.partitions(args[0])
	p.background.Go(func() {
		c := newClient(p.site.dial)
		defer c.close()
		for _, id := range serving {
			v := c.metadata(p.site.address(id))
			if v.controller == "" {
				continue
			}
			if elected, taken := c.electUnclean(v.controller, tps); taken {
				p.elected.Add(elected)
				return
			}
		}
	})
}
