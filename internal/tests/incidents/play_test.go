package incidents

import (
	"context"
	"fmt"
	"io"
	"maps"
	"math/rand/v2"
	"slices"
	"strconv"
	"strings"
	"sync"
	"sync/atomic"
	"time"

	"github.com/zkcontroller/zkcontroller/internal/tests/testenv"
	"github.com/zkcontroller/zkcontroller/kafka"
	"github.com/zkcontroller/zkcontroller/zkpaths"
	"github.com/zkcontroller/zkcontroller/zkstore"
)

const clockFormat = "04:05.000"

// cast says who plays a script.
type cast struct {
	ours     bool           // "run" takes part; otherwise this is the reference
	favorite kafka.BrokerID // the brokers' first controller; emulated brokers also prefer it in later elections
	chance   int            // seeds what is left to chance
	follows  cues           // of the play with which this one is compared; none if both are played at once
}

// cues is what the reference takes from our play, so that both meet the same trouble.
type cues struct {
	begins []time.Duration // of the rounds; if they are the same, sessions expire at the same moments too
	hits   map[int]bool    // by the index of a step that hits "run": whether it had the role
	unread map[int]bool    // by the index of a "move": whether it was withdrawn before it had begun
}

func (c cast) String() string {
	if c.ours {
		return fmt.Sprintf("ours-%d", c.chance)
	}
	return fmt.Sprintf("kafka-%d-under-%d", c.chance, c.favorite)
}

// play is one performance of a script. Its steps run on one goroutine.
type play struct {
	cast
	script script
	site   site
	story  io.Writer // may be nil

	began   time.Time
	session *zkstore.Session // nil until it is needed, since opening one is a write that an idle cluster lacks
	noticed chan struct{}    // a watch of that session has fired
	mark    time.Time        // from when the cluster could recover
	outcome outcome
	round   round // so far
	ledger  ledger
	traffic *traffic     // nil without any
	step    int          // its index
	elected atomic.Int32 // leaders, by the step "unclean" in this round
	probes  int          // topics that were created to see whether that works

	running    map[kafka.BrokerID]bool
	hung       map[kafka.BrokerID]bool
	links      map[link]linkState
	zkDown     bool
	replicas   map[kafka.TopicPartition][]kafka.BrokerID // of the topics that are meant to exist; the target of a move
	moves      moves
	strays     map[string]int   // the round in which each folder that is not assigned was first seen
	kept       map[replica]bool // folders that a move has left on a broker that was down
	role       role
	background sync.WaitGroup
}

// abandoned ends a play that cannot go on.
type abandoned string

func newPlay(s script, c cast, site site, story io.Writer) *play {
	p := &play{cast: c, script: s, site: site, story: story, began: time.Now(), noticed: make(chan struct{}, 1),
		running: map[kafka.BrokerID]bool{}, hung: map[kafka.BrokerID]bool{}, links: map[link]linkState{},
		replicas: map[kafka.TopicPartition][]kafka.BrokerID{}, moves: newMoves(), strays: map[string]int{}, kept: map[replica]bool{}}
	p.outcome.Cues = cues{hits: map[int]bool{}, unread: map[int]bool{}}
	return p
}

// perform plays a script on a site where only ZooKeeper runs.
func perform(s script, c cast, site site, story io.Writer) (result outcome) {
	p := newPlay(s, c, site, story)
	step := "the set-up"
	defer func() {
		p.traffic.end()
		p.closeSession()
		p.dropStandIn()
		p.background.Wait()
		switch why := recover().(type) {
		case nil:
		case abandoned:
			p.outcome.Abandoned = strings.Join(append([]string{fmt.Sprintf("at %q: %s", step, why)}, site.exits()...), "; ")
			p.tell("abandoned %s", p.outcome.Abandoned)
		default:
			panic(why)
		}
		result = p.outcome
	}()

	p.zk() // creates the chroot
	if !c.ours && s.count("move") > 0 {
		p.forbidDeletionNotes()
	}
	p.grantRights()
	p.startBrokers([]kafka.BrokerID{c.favorite})
	p.startBrokers(slices.DeleteFunc(s.ids(), func(id kafka.BrokerID) bool { return id == c.favorite }))
	p.addOtherACLs(site.storedACLs())
	if s.count("take-over") == 0 {
		p.restoreRole()
	}
	if s.Typo {
		p.createTopicWithTypo()
	}
	p.keepTime()
	for i, words := range s.steps() {
		p.step, step = i, strings.Join(words, " ")
		if words[0] == "mend" && c.chance > 1 { // clients retry in rounds, whose phase decides who is back first
			time.Sleep(time.Duration(rand.NewPCG(uint64(c.chance), uint64(i)).Uint64()%250) * time.Millisecond)
		}
		p.tell("%s", step)
		p.noteFailover(words[0])
		verbs[words[0]].do(p, words[1:])
		p.noteSilence()
		p.noteTroubles(words)
	}
	step = "the end"
	p.review()
	return p.outcome
}

// next ends a round. The next one begins as the first did: with the role, the replicas and the leaders where they belong.
func (p *play) next([]string) {
	hadTraffic, moves := p.traffic != nil, p.moves
	p.review()
	p.restoreRole()
	if moves.withdrawn { // it has ended in one play, perhaps, and never begun in the other
		p.move(moves.last)
		p.settle(settleLimit)
		p.moves = newMoves()
	}
	p.prefer(nil)
	p.await("the preferred election ends", func() bool { return !p.exists(zkpaths.PreferredElection) })
	p.keepTime()
	if hadTraffic {
		p.beginTraffic(nil)
	}
}

// keepTime begins a round when the other play did. Without one, it waits until a new controller has made its first
// check of the leaders' balance, which also lets the other play catch up.
func (p *play) keepTime() {
	wait := 6 * time.Second
	if i := len(p.outcome.Cues.begins); i < len(p.follows.begins) {
		wait = max(p.follows.begins[i]-time.Since(p.began), 100*time.Millisecond)
	}
	time.Sleep(wait)
	p.outcome.Cues.begins = append(p.outcome.Cues.begins, time.Since(p.began))
}

func (p *play) tell(format string, args ...any) {
	if p.story != nil {
		fmt.Fprintf(p.story, "%s == %s\n", time.Now().Format(clockFormat), fmt.Sprintf(format, args...))
	}
}

func (p *play) abandon(format string, args ...any) { panic(abandoned(fmt.Sprintf(format, args...))) }

func (p *play) must(err error) {
	if err != nil {
		p.abandon("%v", err)
	}
}

func (p *play) number(word string) int {
	n, err := strconv.Atoi(word)
	p.must(err)
	return n
}

func (p *play) seconds(word string) time.Duration {
	d, err := time.ParseDuration(word + "s")
	p.must(err)
	return d
}

// brokers reads ids, which may be separated by commas too.
func (p *play) brokers(words ...string) (ids []kafka.BrokerID) {
	for word := range strings.SplitSeq(strings.Join(words, ","), ",") {
		id := kafka.BrokerID(p.number(word))
		if !slices.Contains(p.script.ids(), id) {
			p.abandon("there is no broker %d", id)
		}
		ids = append(ids, id)
	}
	return ids
}

// serving returns the brokers that run and do not hang.
func (p *play) serving() []kafka.BrokerID {
	return slices.DeleteFunc(p.script.ids(), func(id kafka.BrokerID) bool { return !p.running[id] || p.hung[id] })
}

// partitions returns those of one topic, or of all for "".
func (p *play) partitions(topic string) []kafka.TopicPartition {
	return slices.DeleteFunc(slices.SortedFunc(maps.Keys(p.replicas), kafka.TopicPartition.Compare),
		func(tp kafka.TopicPartition) bool { return topic != "" && tp.Topic != topic })
}

// poll reports whether ok became true within the limit. It asks less often the longer that takes, because a play
// costs what its requests cost, and at once when a znode that was read with a watch changes.
func (p *play) poll(limit time.Duration, ok func() bool) bool {
	for began := time.Now(); !ok(); {
		if time.Since(began) >= limit {
			return false
		}
		select {
		case <-p.noticed:
		case <-time.After(min(50*time.Millisecond+time.Since(began)/4, 2*time.Second)):
		}
	}
	return true
}

func (p *play) await(what string, ok func() bool) {
	if !p.poll(testenv.Patience, ok) {
		p.abandon("not within %v: %s", testenv.Patience, what)
	}
}

func (p *play) zk() *zkstore.Session {
	if p.zkDown {
		p.abandon("this step needs ZooKeeper")
	}
	if p.session == nil {
		o := p.site.zooKeeper(clientID)
		o.ConnectTimeout, o.SessionTimeout = testenv.Patience, p.script.longestGrant()
		var err error
		p.session, err = zkstore.Dial(context.Background(), o, func(zkpaths.Notice) {
			select {
			case p.noticed <- struct{}{}:
			default:
			}
		})
		p.must(err)
	}
	return p.session
}

func (p *play) closeSession() {
	if p.session != nil {
		closeWithin(time.Second, p.session)
		p.session = nil
	}
}

func closeWithin(limit time.Duration, s *zkstore.Session) {
	ctx, cancel := context.WithTimeout(context.Background(), limit)
	defer cancel()
	_ = s.Close(ctx) // or else it expires
}

func (p *play) readAll(reads ...zkpaths.Read) []zkpaths.Node {
	ctx, cancel := context.WithTimeout(context.Background(), testenv.Patience)
	defer cancel()
	nodes, err := p.zk().Read(ctx, reads)
	p.must(err)
	return nodes
}

// read also watches the znode, for poll.
func (p *play) read(path string) zkpaths.Node {
	return p.readAll(zkpaths.Read{Op: zkpaths.GetData, Path: path, Watch: true})[0]
}

func (p *play) exists(path string) bool { return p.read(path).Code == zkpaths.OK }

// change makes a write, which may also end with one of the tolerated codes.
func (p *play) change(w zkpaths.Write, tolerated ...zkpaths.Code) {
	ctx, cancel := context.WithTimeout(context.Background(), testenv.Patience)
	defer cancel()
	out, err := p.zk().Write(ctx, zkpaths.Unfenced, []zkpaths.Write{w})
	p.must(err)
	if !out[0].OK() && !slices.Contains(tolerated, out[0].Code) {
		p.must(out[0].Error(w.Path))
	}
}

// remove deletes a znode if it exists.
func (p *play) remove(path string) {
	p.change(zkpaths.Write{Op: zkpaths.Delete, Path: path, Version: zkpaths.AnyVersion}, zkpaths.NoNode)
}
