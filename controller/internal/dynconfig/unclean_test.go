package dynconfig

import (
	"maps"
	"slices"
	"strconv"
	"testing"

	"github.com/sirupsen/logrus"
	"github.com/sirupsen/logrus/hooks/test"

	"github.com/zkcontroller/zkcontroller/internal/base/logging"
	"github.com/zkcontroller/zkcontroller/internal/base/slicesx"
	"github.com/zkcontroller/zkcontroller/internal/controllerparts/problem"
	"github.com/zkcontroller/zkcontroller/internal/controllerparts/settings"
	"github.com/zkcontroller/zkcontroller/internal/tests/choices"
	"github.com/zkcontroller/zkcontroller/kafka"
	"github.com/zkcontroller/zkcontroller/statemachine"
	"github.com/zkcontroller/zkcontroller/zkpaths"
)

const (
	self = 9

	ofAll  = "/config/brokers/<default>"
	ofSelf = "/config/brokers/9"
	ofOne  = "/config/brokers/1"
	ofTwo  = "/config/brokers/2"
)

var (
	silent = logging.Discard(logrus.PanicLevel)
	on     = configNode(true)
	off    = configNode(false)
)

func configNode(allowed bool) zkpaths.Node {
	config := map[string]string{"unclean.leader.election.enable": strconv.FormatBool(allowed)}
	return zkpaths.Node{Data: zkpaths.EncodeConfig(config)}
}

// cluster is what a dedicated controller knows, and the znodes below /config.
type cluster struct {
	*uncleanVotes
	state    *statemachine.Context
	damage   *problem.Damage
	settings settings.Unclean
	znodes   map[string]zkpaths.Node
	epoch    int64 // of the latest registration
}

func newCluster(log logrus.FieldLogger) *cluster {
	problems := problem.NewReporter(log, new(logging.Repeats))
	c := &cluster{
		state: statemachine.NewContext(statemachine.Options{Deletion: true}), damage: problem.NewDamage(problems, log),
		settings: settings.Unclean{Self: self, Asks: true}, znodes: map[string]zkpaths.Node{},
	}
	c.uncleanVotes = newUncleanVotes(c.state, c.damage, problems)
	return c
}

func (c *cluster) start(id kafka.BrokerID) {
	c.epoch++
	c.state.SetBroker(kafka.Broker{ID: id, Epoch: c.epoch})
}

func (c *cluster) assign(ids ...kafka.BrokerID) {
	c.state.SetAssignment(c.state.AddTopic("t"), 0, kafka.ReplicaAssignment{Replicas: ids})
}

// answer has a registered broker say what its file has.
func (c *cluster) answer(file settings.BrokerFile) {
	b, _ := c.state.Broker(file.Broker)
	file.Epoch = b.Epoch
	others := slices.DeleteFunc(c.settings.Files, func(f settings.BrokerFile) bool { return f.Broker == file.Broker })
	c.settings.Files = append(others, file)
}

func (c *cluster) startWith(id kafka.BrokerID, allows bool) {
	c.start(id)
	c.answer(settings.BrokerFile{Broker: id, Unclean: allows})
}

func (c *cluster) ballot() (uncleanBallot, []zkpaths.Node) {
	b := c.NewBallot(c.settings)
	return b, slicesx.Map(b.Reads, func(r zkpaths.Read) zkpaths.Node {
		if n, ok := c.znodes[r.Path]; ok && r.Op == zkpaths.GetData {
			return n
		}
		return zkpaths.Node{Code: zkpaths.NoNode}
	})
}

func (c *cluster) allows() bool { return c.Allow(c.ballot()) }

// world follows what broker 1 would apply. Broker 2 allows unclean elections in its file.
type world struct {
	*cluster
	up, hasReplica bool
	file           bool // of the last start
	answered       bool // since the last start
	lastAnswer     bool
	dynamic        map[string]bool
}

func (w *world) restart(file bool) {
	w.start(1)
	w.up, w.file, w.answered = true, file, false
}

func (w *world) set(path string, allowed bool) {
	w.znodes[path] = map[bool]zkpaths.Node{true: on, false: off}[allowed]
	w.dynamic[path] = allowed
}

// allKnownToAllow is the rule. A broker takes its own znode, then that of all brokers, then its file.
func (w *world) allKnownToAllow() bool {
	one, two := w.lastAnswer, true
	if w.up {
		one = w.answered && w.file
	}
	if value, ok := w.dynamic[ofAll]; ok {
		one, two = value, value
	}
	if value, ok := w.dynamic[ofOne]; ok {
		one = value
	}
	votes := w.up || w.hasReplica
	return two && (one || !votes)
}

var steps = map[string]func(*world){
	"restart with true":  func(w *world) { w.restart(true) },
	"restart with false": func(w *world) { w.restart(false) },
	"answer": func(w *world) {
		if w.up {
			w.answer(settings.BrokerFile{Broker: 1, Unclean: w.file})
			w.answered, w.lastAnswer = true, w.file
		}
	},
	"stop": func(w *world) {
		w.state.RemoveBroker(1)
		w.up = false
	},
	"replica moved away": func(w *world) {
		w.assign(2)
		w.hasReplica = false
	},
	"on for broker 1":  func(w *world) { w.set(ofOne, true) },
	"off for broker 1": func(w *world) { w.set(ofOne, false) },
	"on for all":       func(w *world) { w.set(ofAll, true) },
	"off for all":      func(w *world) { w.set(ofAll, false) },
}

func TestElectionIsAllowedExactlyIfAllBrokersAreKnownToAllowIt(t *testing.T) {
	for _, search := range []struct {
		depth int
		steps []string
	}{
		{2, slices.Sorted(maps.Keys(steps))},
		{4, []string{"restart with true", "restart with false", "answer", "stop"}},
	} {
		for path := range choices.All() {
			file := path.Pick(2) == 1
			w := &world{cluster: newCluster(silent), hasReplica: true, dynamic: map[string]bool{}}
			w.settings.Default = !file // it must not count for a broker that has answered
			w.assign(2, 1)
			w.startWith(2, true)
			w.restart(file)
			steps["answer"](w)

			var names []string
			for range search.depth {
				name := search.steps[path.Pick(len(search.steps))]
				names = append(names, name)
				steps[name](w)
				if got := w.allows(); got != w.allKnownToAllow() {
					t.Fatalf("with %t in the first file, after %q: allowed is %t", file, names, got)
				}
			}
		}
	}
}

// Otherwise a partition would stay offline although the brokers allow its election now.
func TestElectionThatWasLeftOutIsRememberedUntilItIsReconsidered(t *testing.T) {
	for path := range choices.All() {
		c, owed := newCluster(silent), false
		var names []string
		for range 4 {
			allowed, reconsider := path.Pick(2) == 1, path.Pick(2) == 1
			c.startWith(1, allowed)
			var got bool
			if reconsider {
				names = append(names, "Reconsider "+strconv.FormatBool(allowed))
				got, owed = c.Reconsider(c.ballot()), !allowed
			} else {
				names = append(names, "Allow "+strconv.FormatBool(allowed))
				got, owed = c.allows(), owed || !allowed
			}
			if got != allowed || c.Prevented() != owed {
				t.Fatalf("after %q: got %t, and Prevented is %t", names, got, c.Prevented())
			}
		}
	}
}

func TestWhatCountsBesidesTheBrokersAnswers(t *testing.T) {
	for name, tc := range map[string]struct {
		arrange func(*cluster)
		want    [2]bool // if Default is false, and if it is true
	}{
		"Default stands for a broker that is down": {func(c *cluster) { c.assign(1) }, [2]bool{false, true}},
		"Default stands for a broker that is not asked": {func(c *cluster) {
			c.settings.Asks = false
			c.start(1)
		}, [2]bool{false, true}},
		"a broker that has yet to answer is against": {func(c *cluster) { c.start(1) }, [2]bool{false, false}},
		"that holds for the epoch 0 too":             {func(c *cluster) { c.state.SetBroker(kafka.Broker{ID: 1}) }, [2]bool{false, false}},
		"a broker that shuts down still votes": {func(c *cluster) {
			c.startWith(1, true)
			c.startWith(2, false)
			c.state.SetShuttingDown(2)
		}, [2]bool{false, false}},
		"the controller's registration has no vote": {func(c *cluster) {
			c.startWith(1, true)
			c.start(self)
			c.assign(1, self)
		}, [2]bool{true, true}},
		"a given Default replaces a file with false": {func(c *cluster) {
			c.settings.Given = true
			c.startWith(1, false)
		}, [2]bool{false, true}},
		"a given Default replaces a file with true": {func(c *cluster) {
			c.settings.Given = true
			c.startWith(1, true)
		}, [2]bool{false, true}},
		"a given Default yields to a broker's znode": {func(c *cluster) {
			c.settings.Given = true
			c.startWith(1, true)
			c.startWith(2, true)
			c.znodes[ofTwo] = off
		}, [2]bool{false, false}},
		"a given Default yields to the znode of all": {func(c *cluster) {
			c.settings.Given = true
			c.startWith(1, true)
			c.znodes[ofAll] = off
		}, [2]bool{false, false}},
		"the controller's znode replaces the files": {func(c *cluster) {
			c.startWith(1, false)
			c.znodes[ofSelf] = on
		}, [2]bool{true, true}},
		"each broker has its own znode": {func(c *cluster) {
			c.startWith(1, true)
			c.startWith(2, false)
			c.znodes[ofTwo] = on
		}, [2]bool{true, true}},
		"a broker older than 1.1 has only its file": {func(c *cluster) {
			c.start(1)
			c.answer(settings.BrokerFile{Broker: 1, Fixed: true})
			c.znodes[ofOne], c.znodes[ofAll] = on, on
		}, [2]bool{false, false}},
	} {
		for i, want := range tc.want {
			c := newCluster(silent)
			c.settings.Default = i == 1
			tc.arrange(c)
			if got := c.allows(); got != want {
				t.Errorf("%s, Default %t: allowed is %t", name, c.settings.Default, got)
			}
		}
	}
}

// An unreadable znode may hide a false. A broker ignores one that is not JSON, so we do too.
func TestOnlyAnUnreadableZnodePreventsTheElectionButAllDamageIsReported(t *testing.T) {
	for _, path := range []string{ofAll, ofSelf, ofOne} {
		c := newCluster(silent)
		c.startWith(1, true)
		for i, read := range []struct {
			node              zkpaths.Node
			allowed, reported bool
		}{
			{zkpaths.Node{Code: zkpaths.NoAuth}, false, true},
			{on, true, false},
			{zkpaths.Node{Code: zkpaths.Failed, Err: zkpaths.ErrSessionExpired}, false, true},
			{on, true, false},
			{zkpaths.Node{Data: []byte("{")}, true, true},
		} {
			c.znodes[path] = read.node
			c.damage.Forget(path) // package zkclient ends the reports
			if got := c.allows(); got != read.allowed || c.damage.Unusable(path) != read.reported {
				t.Errorf("%s, read %d: allowed is %t, and the damage is %v", path, i, got, c.damage.Reasons())
			}
		}
	}
}

// A replay must make the same reads.
func TestBallotReadsEachVoterOnceAndInOrder(t *testing.T) {
	c := newCluster(silent)
	c.start(3)
	c.start(self)
	c.assign(3, 2, 1)
	b, _ := c.ballot()
	got := slicesx.Map(b.Reads, func(r zkpaths.Read) string { return r.Path })
	if want := []string{ofAll, ofSelf, ofOne, ofTwo, "/config/brokers/3"}; !slices.Equal(got, want) {
		t.Errorf("got %q, want %q", got, want)
	}
}

func TestAnswerIsAwaitedOnlyIfItMayAllowAnElectionThatWasLeftOut(t *testing.T) {
	for path := range choices.All() {
		either := func() bool { return path.Pick(2) == 1 }
		leftOut, asks, restarted, byDefault, noneHasAnswered := either(), either(), either(), either(), either()
		c := newCluster(silent)
		c.assign(3) // it is down, so nobody asks it
		c.startWith(1, false)
		c.startWith(2, false)
		c.settings.Asks, c.settings.Default = asks, byDefault
		if leftOut {
			c.allows()
		}
		if restarted {
			c.start(2)
		}
		answerIsDue, mayAllow := asks && restarted, byDefault || noneHasAnswered
		if got := c.Awaited(c.settings, noneHasAnswered); got != (leftOut && answerIsDue && mayAllow) {
			t.Errorf("got %t with left out %t, restarted %t, no answer %t, %+v", got, leftOut, restarted, noneHasAnswered, c.settings)
		}
	}
}

// If all brokers are against, that is Kafka's default, and needs no line.
func TestBrokersThatAreAgainstAreNamedIfOthersAreInFavor(t *testing.T) {
	for files, want := range map[[3]bool][]any{
		{true, true, true}:    nil,
		{true, false, true}:   {"broker 2"},
		{false, true, false}:  {"brokers 1 and 3"},
		{false, false, false}: nil,
	} {
		log, hook := test.NewNullLogger()
		c := newCluster(log)
		for i, allows := range files {
			c.startWith(kafka.BrokerID(i+1), allows)
		}
		c.allows()
		if got := slicesx.Map(hook.Entries, func(line logrus.Entry) any { return line.Data["against"] }); !slices.Equal(got, want) {
			t.Errorf("files %v: got %v, want %v", files, got, want)
		}
	}
}
