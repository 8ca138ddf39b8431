package incidents

import (
	"context"
	"fmt"
	"maps"
	"os"
	"slices"
	"strconv"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/zkcontroller/zkcontroller/internal/admin/adminzk"
	"github.com/zkcontroller/zkcontroller/internal/tests/testenv"
	"github.com/zkcontroller/zkcontroller/kafka"
	"github.com/zkcontroller/zkcontroller/zkpaths"
	"github.com/zkcontroller/zkcontroller/zkstore"
)

// verbs are the steps of a script. REPLICAS is a list such as 1,2.
var verbs = map[string]func(p *play, args []string){
	"topic":       (*play).topic,      // NAME REPLICAS... [xN]: a partition for each list, N times over
	"set-brokers": (*play).setBrokers, // KEY=VALUE: a dynamic setting for each single broker
	"write":       (*play).write,      // N: that many records with acks=all to each partition
	"traffic":     (*play).traffic,    // keep writing with acks=all until the end
	"move":        (*play).move,       // TOPIC REPLICAS: begin to reassign all its partitions
	"await-move":  (*play).awaitMove,  // TOPIC: wait until the topic znode shows the first completed move
	"delete":      (*play).delete,     // TOPIC: begin to delete it

	"kill":  (*play).kill,  // IDS: kill brokers, and wait until their sessions have ended
	"stop":  (*play).stop,  // ID: begin a controlled shutdown
	"wipe":  (*play).wipe,  // ID: replace the disk of a broker that is down
	"start": (*play).start, // IDS: start brokers, and wait until they serve

	"power-off":   (*play).powerOff, // kill ZooKeeper, the brokers and the controller
	"power-on":    func(p *play, _ []string) { p.onZooKeeper(p.site.startZooKeeper) },
	"zk-election": func(p *play, _ []string) { p.onZooKeeper(p.site.electZooKeeper) },
	"zk-outage":   func(p *play, _ []string) { p.onZooKeeper(func() { p.site.loseQuorum(longOutage) }) },

	"start-controller": (*play).startController, // [--take-over]: after power-off
	"take-over":        (*play).takeOver,
	"hand-back":        (*play).handBack,        // SIGTERM
	"crash-controller": (*play).crashController, // SIGKILL, delete /controller, and take over again
	"depose":           func(p *play, _ []string) { p.depose() },

	"pause":  func(p *play, args []string) { time.Sleep(time.Duration(p.number(args[0])) * time.Second) }, // SECONDS
	"check":  func(p *play, _ []string) { p.check(p.steady()) },                                           // measure the recovery from the last step
	"settle": func(p *play, _ []string) { p.settle() },                                                    // wait until ISRs are whole and no work is left
}

// play is one performance of a script.
type play struct {
	*testing.T
	script script
	site   site
	ours   bool // false under Kafka's controller

	began     time.Time
	session   *zkstore.Session // nil until it is needed, since opening one is a write that an idle cluster lacks
	powerless int64            // the session that had /controller at the last power-off
	mark      time.Time        // from when the cluster could recover
	moved     map[string]bool  // topics
	outcome   outcome
	ledger    ledger
	writers   sync.WaitGroup
	done      chan struct{} // ends the traffic

	mu       sync.Mutex
	running  []kafka.BrokerID
	replicas map[kafka.TopicPartition][]kafka.BrokerID // of the topics that are meant to exist; the target of a move
}

// perform plays a script on a site where only ZooKeeper runs.
func perform(t *testing.T, s script, site site, ours bool) outcome {
	p := &play{T: t, script: s, site: site, ours: ours, began: time.Now(), moved: map[string]bool{}, done: make(chan struct{}),
		replicas: map[kafka.TopicPartition][]kafka.BrokerID{}}
	endTraffic := sync.OnceFunc(func() { close(p.done); p.writers.Wait() })
	defer p.closeSession()
	defer endTraffic()

	p.zk() // creates the chroot
	p.startBrokers(s.ids()[:1])
	p.startBrokers(s.ids()[1:])
	if ours && !s.has("take-over") {
		p.takeOver(nil)
	}
	for _, words := range s.steps() {
		p.tell("%s", strings.Join(words, " "))
		verbs[words[0]](p, words[1:])
	}
	p.settle()
	endTraffic()
	p.finish()
	p.tell("outcome: %+v", p.outcome)
	return p.outcome
}

func (p *play) tell(format string, args ...any) {
	p.Helper()
	p.Logf("%5.1f s: %s", time.Since(p.began).Seconds(), fmt.Sprintf(format, args...))
}

func (p *play) must(err error) {
	if p.Helper(); err != nil {
		p.Fatal(err)
	}
}

func (p *play) number(word string) int {
	n, err := strconv.Atoi(word)
	p.must(err)
	return n
}

func (p *play) brokers(words []string) (ids []kafka.BrokerID) {
	for _, word := range words {
		ids = append(ids, kafka.BrokerID(p.number(word)))
	}
	return ids
}

func (p *play) live() []kafka.BrokerID {
	p.mu.Lock()
	defer p.mu.Unlock()
	return slices.Clone(p.running)
}

func (p *play) setRunning(ids []kafka.BrokerID, running bool) {
	p.mu.Lock()
	defer p.mu.Unlock()
	p.running = slices.DeleteFunc(p.running, func(id kafka.BrokerID) bool { return slices.Contains(ids, id) })
	if running {
		p.running = append(p.running, ids...)
	}
}

// partitions returns those of one topic, or of all for "".
func (p *play) partitions(topic string) []kafka.TopicPartition {
	p.mu.Lock()
	defer p.mu.Unlock()
	return slices.DeleteFunc(slices.SortedFunc(maps.Keys(p.replicas), kafka.TopicPartition.Compare),
		func(tp kafka.TopicPartition) bool { return topic != "" && tp.Topic != topic })
}

// steady leaves out the moved partitions, whose state in the middle of an incident is a matter of chance.
func (p *play) steady() []kafka.TopicPartition {
	return slices.DeleteFunc(p.partitions(""), func(tp kafka.TopicPartition) bool { return p.moved[tp.Topic] })
}

func (p *play) assign(tp kafka.TopicPartition, replicas []kafka.BrokerID) {
	p.mu.Lock()
	defer p.mu.Unlock()
	if p.replicas[tp] = replicas; replicas == nil {
		delete(p.replicas, tp)
	}
}

func (p *play) topic(args []string) {
	name, lists := args[0], args[1:]
	if times, ok := strings.CutPrefix(lists[len(lists)-1], "x"); ok {
		lists = slices.Repeat(lists[:len(lists)-1], p.number(times))
	}
	topic := zkpaths.Topic{Version: 1}
	for i, list := range lists {
		a := zkpaths.PartitionAssignment{Partition: int32(i)}
		a.Replicas = p.brokers(strings.Split(list, ","))
		topic.Partitions = append(topic.Partitions, a)
		p.assign(kafka.TopicPartition{Topic: name, Partition: a.Partition}, a.Replicas)
	}
	for _, w := range zkpaths.CreateTopic(name, topic, nil, false) {
		p.change(w)
	}
	// A follower that has not begun to fetch may not have its log yet.
	p.writeAll(p.partitions(name), 1)
}

func (p *play) setBrokers(args []string) {
	key, value, _ := strings.Cut(args[0], "=")
	for _, id := range p.script.ids() {
		p.must(adminzk.AlterConfigs(p.Context(), p.zk(), adminzk.Edit{Path: zkpaths.BrokerConfigPath(id),
			Change: func(map[string]string) (map[string]string, error) { return map[string]string{key: value}, nil }}))
	}
}

func (p *play) write(args []string) { p.writeAll(p.partitions(""), p.number(args[0])) }

func (p *play) writeAll(tps []kafka.TopicPartition, n int) {
	if taken, _ := p.writeUntil(time.Now().Add(time.Minute), tps, n, nil); taken < len(tps) {
		p.Fatalf("only %d of %d partitions take writes", taken, len(tps))
	}
}

func (p *play) traffic([]string) {
	p.writers.Go(func() {
		c := newClient(p.site.dial)
		defer c.close()
		for round := 0; ; round++ {
			if live := p.live(); len(live) > 0 {
				p.writeOnce(c, c.metadata(p.site.address(live[round%len(live)])), p.partitions(""), 1)
			}
			select {
			case <-p.done:
				return
			case <-time.After(100 * time.Millisecond):
			}
		}
	})
	time.Sleep(time.Second)
}

func (p *play) move(args []string) {
	var moves []zkpaths.Reassignment
	for _, tp := range p.partitions(args[0]) {
		target := p.brokers(strings.Split(args[1], ","))
		moves = append(moves, zkpaths.Reassignment{Partition: tp, Replicas: target})
		p.assign(tp, target)
	}
	p.moved[args[0]] = true
	p.change(zkpaths.Write{Op: zkpaths.Create, Path: zkpaths.ReassignPartitions, Data: zkpaths.EncodeReassignments(moves)})
}

func (p *play) awaitMove(args []string) {
	arrived := func(a zkpaths.PartitionAssignment) bool {
		return slices.Equal(a.Replicas, p.replicas[kafka.TopicPartition{Topic: args[0], Partition: a.Partition}])
	}
	// Not Eventually: its pauses would let the moment pass.
	for deadline := time.Now().Add(testenv.Patience); !slices.ContainsFunc(p.assignments(args[0]), arrived); time.Sleep(2 * time.Millisecond) {
		if time.Now().After(deadline) {
			p.Fatal("no move is completed")
		}
	}
}

func (p *play) delete(args []string) {
	for _, tp := range p.partitions(args[0]) {
		p.assign(tp, nil)
	}
	p.change(zkpaths.Write{Op: zkpaths.Create, Path: zkpaths.DeleteTopicPath(args[0])})
}

func (p *play) kill(args []string) {
	ids := p.brokers(args)
	p.setRunning(ids, false)
	for _, id := range ids {
		p.site.killBroker(id)
	}
	p.awaitUnregistered(ids)
	p.mark = time.Now()
}

func (p *play) stop(args []string) {
	ids := p.brokers(args[:1])
	p.setRunning(ids, false)
	p.mark = time.Now()
	p.site.stopBroker(ids[0])
}

func (p *play) wipe(args []string) {
	id := p.brokers(args)[0]
	p.site.awaitExit(id)
	p.must(os.RemoveAll(p.site.logDir(id)))
}

func (p *play) start(args []string) {
	ids := p.brokers(args)
	for _, id := range ids {
		p.site.awaitExit(id)
	}
	p.awaitUnregistered(ids) // or Kafka would exit, and a service manager try again
	p.startBrokers(ids)
	// A controller that lost power keeps the role until its session ends, and a fast JVM is up before that.
	for deadline := time.Now().Add(testenv.Patience); p.powerless != 0 && p.holderSession() == p.powerless; time.Sleep(2 * time.Millisecond) {
		if p.mark = time.Now(); p.mark.After(deadline) {
			p.Fatal("the session of the controller that lost power does not end")
		}
	}
}

func (p *play) startBrokers(ids []kafka.BrokerID) {
	p.site.startBrokers(ids...)
	p.setRunning(ids, true)
	p.mark = time.Now()
}

func (p *play) awaitUnregistered(ids []kafka.BrokerID) {
	for _, id := range ids {
		testenv.Eventually(p, fmt.Sprintf("the session of broker %d ends", id), func() bool { return p.read(zkpaths.GetData, zkpaths.BrokerPath(id)).Code == zkpaths.NoNode })
	}
}

func (p *play) powerOff([]string) {
	p.powerless = p.holderSession()
	p.closeSession()
	p.site.killZooKeeper() // first, so that nobody records the others' end
	if p.ours {
		p.site.killController()
	}
	for _, id := range p.live() {
		p.site.killBroker(id)
	}
	p.setRunning(p.script.ids(), false)
}

func (p *play) onZooKeeper(step func()) {
	p.closeSession()
	step()
	p.mark = time.Now()
}

func (p *play) startController(args []string) {
	if p.ours {
		p.site.startController(slices.Contains(args, "--take-over"))
	}
}

func (p *play) takeOver([]string) {
	if !p.ours {
		p.depose()
		return
	}
	p.site.startController(true)
	testenv.Eventually(p, "run takes over", func() bool { return p.holder() == ourID })
	p.mark = time.Now()
}

func (p *play) handBack([]string) {
	if !p.ours {
		p.depose()
		return
	}
	p.site.stopController()
	testenv.Eventually(p, "run leaves", func() bool { return p.holder() != ourID }) // it serves until then
	p.mark = time.Now()
}

func (p *play) crashController([]string) {
	if p.ours {
		p.site.killController()
		if p.script.needsRegistration() { // as docs/running.md says
			p.change(zkpaths.Write{Op: zkpaths.Delete, Path: zkpaths.BrokerPath(ourID), Version: zkpaths.AnyVersion})
		}
	}
	p.depose()
	p.startController([]string{"--take-over"})
}

func (p *play) depose() {
	p.mark = time.Now()
	p.change(zkpaths.Write{Op: zkpaths.Delete, Path: zkpaths.Controller, Version: zkpaths.AnyVersion})
}

func (p *play) holderSession() int64 {
	return p.read(zkpaths.GetData, zkpaths.Controller).Stat.EphemeralOwner
}

// holder returns the id in /controller, or kafka.NoController.
func (p *play) holder() kafka.BrokerID {
	node, err := zkpaths.DecodeController(p.read(zkpaths.GetData, zkpaths.Controller).Data)
	if err != nil {
		return kafka.NoController
	}
	return node.Broker
}

func (p *play) assignments(topic string) []zkpaths.PartitionAssignment {
	t, _ := zkpaths.DecodeTopic(topic, p.read(zkpaths.GetData, zkpaths.TopicPath(topic)).Data) // a deleted one has none
	return t.Partitions
}

func (p *play) zk() *zkstore.Session {
	if p.session == nil {
		o := p.site.zooKeeper()
		o.ConnectTimeout = testenv.Patience
		var err error
		p.session, err = zkstore.Dial(p.Context(), o, func(zkpaths.Notice) {})
		p.must(err)
	}
	return p.session
}

func (p *play) closeSession() {
	if p.session != nil {
		ctx, cancel := context.WithTimeout(context.Background(), time.Second)
		defer cancel()
		_ = p.session.Close(ctx) // it owns no znode
		p.session = nil
	}
}

func (p *play) read(op zkpaths.ReadOp, path string) zkpaths.Node {
	nodes, err := p.zk().Read(p.Context(), []zkpaths.Read{{Op: op, Path: path}})
	p.must(err)
	return nodes[0]
}

func (p *play) change(w zkpaths.Write) {
	out, err := p.zk().Write(p.Context(), zkpaths.Unfenced, []zkpaths.Write{w})
	p.must(err)
	if !out[0].OK() {
		p.must(out[0].Error(w.Path))
	}
}
