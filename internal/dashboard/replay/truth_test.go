package replay_test

import (
	"fmt"
	"maps"
	"path"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/zkcontroller/zkcontroller/brokers"
	"github.com/zkcontroller/zkcontroller/internal/base/humanize"
	"github.com/zkcontroller/zkcontroller/internal/dashboard/overview"
	"github.com/zkcontroller/zkcontroller/internal/dashboard/replay"
	"github.com/zkcontroller/zkcontroller/internal/inspect/timeline"
	"github.com/zkcontroller/zkcontroller/kafka"
	"github.com/zkcontroller/zkcontroller/zkpaths"
	"github.com/zkcontroller/zkcontroller/zkserver"
)

// What a true picture is. The checks read the words that the page shows, and take their facts from ZooKeeper's tree
// and the brokers themselves, never from events.

// reality is the cluster when all that happens at one instant of virtual time has happened.
type reality struct {
	last    uint64 // of the ring
	znodes  map[string][]byte
	brokers map[kafka.BrokerID]*brokers.Snapshot
}

// record notes the reality of each instant that has an event, until stop is called.
func (p *player) record() (stop func() map[int64]*reality) {
	all, stopped, done := map[int64]*reality{}, make(chan struct{}), make(chan struct{})
	grown := p.ring.Grown()
	go func() {
		defer close(done)
		for {
			select {
			case <-stopped:
				return
			case <-grown:
			}
			instant := time.Now().UnixNano()
			time.Sleep(time.Nanosecond) // which passes only when everybody else waits
			grown, all[instant] = p.ring.Grown(), p.look()
		}
	}()
	return func() map[int64]*reality {
		close(stopped)
		<-done
		return all
	}
}

func (p *player) look() *reality {
	r := &reality{znodes: map[string][]byte{}, brokers: map[kafka.BrokerID]*brokers.Snapshot{}}
	r.last, _ = p.ring.Extent()
	p.server.Look(func(tree *zkserver.Tree) {
		tree.Walk(func(z zkserver.Saved) { r.znodes[z.Path] = slices.Clone(z.Data) })
	})
	for _, id := range p.cluster.BrokerIDs() {
		r.brokers[id] = must(p.cluster.Snapshot(p.Context(), id))
	}
	return r
}

// checkReplays checks the replay of each change, once for each partition that its menu offers.
func (p *player) checkReplays(realities map[int64]*reality) {
	all, _ := p.ring.After(0, 1<<20)
	checked, steps, compared := map[uint64]bool{0: true}, 0, 0
	for _, k := range all {
		first := replay.Latest(p.ring, k.Seq())
		if checked[first] {
			continue
		}
		checked[first] = true
		replays := []*replay.Replay{replay.Build(p.ring, replay.Query{Event: first})}
		for _, tp := range replays[0].Choices[min(1, len(replays[0].Choices)):] {
			replays = append(replays, replay.Build(p.ring, replay.Query{Event: first, Follow: &tp}))
		}
		for _, r := range replays {
			steps, compared = steps+len(r.Steps), compared+p.checkReplay(r, first, all, realities)
		}
	}
	if compared == 0 {
		p.Errorf("none of %d steps was compared with ZooKeeper", steps)
	}
}

// checkReplay reports the first wrong step of the change that begins with the event first. If that was the latest change
// at the end of an instant, the page then ended with the instant's last step, so this is also compared with reality.
// The result counts those steps.
func (p *player) checkReplay(r *replay.Replay, first uint64, all []*timeline.Kept, realities map[int64]*reality) (compared int) {
	var instant int64
	for i := range r.Steps {
		s := &r.Steps[i]
		wrong := slices.Concat(againstZnodes(s), againstSentence(s))
		if raw := replay.RawText.FindString(s.Says); raw != "" {
			wrong = append(wrong, fmt.Sprintf("it has the raw text %q", raw))
		}
		if topics := s.Watchers[1].Says; r.Follows == nil && topics != "" && topics != "empty" {
			wrong = append(wrong, "its picture is empty, since it follows no partition")
		}
		if s.Method == nil {
			wrong = append(wrong, "it names no method of Kafka, and does not say that it is our addition")
		}
		instant = max(instant, s.Time.UnixNano())
		endsInstant := i+1 == len(r.Steps) && !r.Cut || i+1 < len(r.Steps) && r.Steps[i+1].Time.UnixNano() > instant
		if then := realities[instant]; then != nil && endsInstant && replay.Latest(p.ring, then.last) == first {
			wrong = append(wrong, then.contradicts(s, r.Follows, all[min(s.Event, then.last):then.last])...)
			compared++
		}
		if len(wrong) > 0 {
			p.Errorf("%q, following %v: %s\n%s", r.Title, r.Follows, strings.Join(wrong, "; "), transcript(r.Steps[max(i-7, 0):i+1]))
			break
		}
	}
	return compared
}

func transcript(steps []replay.Step) string {
	var lines []string
	for _, s := range steps {
		line := fmt.Sprintf("%s %s %s\n\t", s.Time.Format("04:05.000"), s.Name(), s.Says)
		for _, z := range slices.Concat(s.Watchers[:1], s.Own) {
			line += z.Says + " | "
		}
		for _, b := range s.Brokers {
			line += fmt.Sprintf("%d: %s; ", b.ID, strings.Join(strings.Fields(b.Says+" "+b.ISR+" "+b.Maximal+b.Proposed+" "+string(b.Caveat)), " "))
		}
		lines = append(lines, line)
	}
	return strings.Join(lines, "\n")
}

var number = regexp.MustCompile(`\d+`)

func idsIn(text string) (ids []kafka.BrokerID) {
	for _, digits := range number.FindAllString(text, -1) {
		ids = append(ids, kafka.BrokerID(must(strconv.Atoi(digits))))
	}
	return ids
}

// isListed looks for a broker in a sorted list. One that ends with "and 2 more" says nothing of higher ids.
func isListed(list string, id kafka.BrokerID) (listed, known bool) {
	named, _, shortened := strings.Cut(list, " and ")
	ids := idsIn(named)
	leftOut := shortened && id > slices.Max(ids)
	return slices.Contains(ids, id), list != "" && !leftOut
}

var drawnState = regexp.MustCompile(`^(no leader|leader \d+), ISR (\[.*\])`)

// againstZnodes returns where the boxes contradict the znodes of the same picture.
func againstZnodes(s *replay.Step) (wrong []string) {
	var state []string
	if len(s.Own) > 0 {
		state = drawnState.FindStringSubmatch(s.Own[1].Says)
	}
	for _, b := range s.Brokers {
		differs := func(format string, args ...any) {
			wrong = append(wrong, fmt.Sprintf("broker %d is drawn as %q, but ", b.ID, b.Says)+fmt.Sprintf(format, args...))
		}
		registered, known := isListed(s.Watchers[0].Says, b.ID)
		if known && b.Says != "" && b.Says != "starting" && registered == (b.Role == overview.Down) && b.Caveat == "" {
			differs("/brokers/ids has %s", s.Watchers[0].Says)
		}
		if state == nil {
			continue
		}
		leads, inSync := slices.Contains(idsIn(state[1]), b.ID), slices.Contains(idsIn(state[2]), b.ID)
		follows := b.Role == overview.InSync || b.Role == overview.OutOfSync
		switch {
		case follows && inSync != (b.Role == overview.InSync): // a follower is never told this, so it has no excuse
			differs("the ISR is %s", state[2])
		case b.Caveat != "":
		case follows && (leads || !slices.Equal(idsIn(b.Follows), idsIn(state[1]))), b.Role == overview.Leader && !leads:
			differs("the state znode has %s", state[1])
		case b.Role == overview.Leader && b.ISR != state[2] && b.Maximal+b.Proposed == "":
			differs("with the ISR %s instead of %s", b.ISR, state[2])
		}
	}
	return wrong
}

// claims are what a sentence can say of brokers, with the words that their boxes then must not have.
var claims = map[*regexp.Regexp][]string{
	regexp.MustCompile(`(?i)broker (\d+) is elected: it is .*up and in sync`):                      {"down", "out of sync", "being added", "no replica"},
	regexp.MustCompile(`(?i)broker (\d+) is elected`):                                              {"down"},
	regexp.MustCompile(`^Broker (\d+) (?:answers|writes|checks|started|paused|resumed|slowed)`):    {"down"},
	regexp.MustCompile(`^Broker (\d+) (?:killed|crashed)\.`):                                       {"leader", "in sync", "out of sync", "no replica"},
	regexp.MustCompile(`(?i)controller (\d+) (?:took over|takes over|resigns)`):                    {"down"},
	regexp.MustCompile(`^Brokers? ([\d, and]+) (?:has|have) caught up`):                            {"down", "starting", "no replica", "leader"},
	regexp.MustCompile(`^Broker (\d+) writes the ISR`):                                             {"in sync", "out of sync", "no replica"},
	regexp.MustCompile(`BrokerChange: brokers? ([\d, and]+) (?:joined the cluster|restarted)\.\z`): {"down"},
}

// againstSentence returns where the boxes contradict the step's sentence.
func againstSentence(s *replay.Step) (wrong []string) {
	elects := strings.Contains(s.Says, "is elected")
	for claim, excluded := range claims {
		found := claim.FindStringSubmatch(s.Says)
		for _, b := range s.Brokers {
			if elects && b.Caveat == replay.NotNoticed { // the controller does elect a crashed broker
				continue
			}
			if found != nil && slices.Contains(idsIn(found[1]), b.ID) && slices.Contains(excluded, b.Says) {
				wrong = append(wrong, fmt.Sprintf("broker %d is drawn as %q, against the sentence", b.ID, b.Says))
			}
		}
	}
	return wrong
}

// contradicts returns where a picture differs from reality. later are the events of the same instant that came after
// the step's own. A znode that one of them uses may have changed since the picture.
func (r *reality) contradicts(s *replay.Step, follows *kafka.TopicPartition, later []*timeline.Kept) (wrong []string) {
	for _, z := range s.Znodes() {
		usedLater := slices.ContainsFunc(later, func(k *timeline.Kept) bool { return uses(k.Head(), z.Path) })
		if want, ok := r.words(z.Path, follows); ok && z.Says != "" && !usedLater && !sameWords(z.Says, want) {
			wrong = append(wrong, fmt.Sprintf("%s is drawn as %q, but was %q", z.Path, z.Says, want))
		}
	}
	for _, b := range s.Brokers {
		actual := r.brokers[b.ID]
		wrongLife := (actual.Phase == "down") != (b.Role == overview.Down) || b.Says == "starting" && actual.Phase == "running"
		if b.Says != "" && wrongLife {
			wrong = append(wrong, fmt.Sprintf("broker %d is drawn as %q, but was %s", b.ID, b.Says, actual.Phase))
		}
	}
	return wrong
}

func uses(e *timeline.Event, znode string) bool {
	writes := slices.ContainsFunc(e.Writes, func(w timeline.Write) bool { return w.Path == znode || path.Dir(w.Path) == znode })
	return writes || slices.ContainsFunc(e.Values, func(v timeline.Value) bool { return v.Path == znode })
}

// sameWords ignores the order of a list.
func sameWords(a, b string) bool {
	return slices.Equal(slices.Sorted(strings.SplitSeq(a, ", ")), slices.Sorted(strings.SplitSeq(b, ", ")))
}

// words returns what the row of a znode must say, unless the test does not know that.
func (r *reality) words(znode string, follows *kafka.TopicPartition) (words string, ok bool) {
	data, exists := r.znodes[znode]
	var children []string
	for p := range maps.Keys(r.znodes) {
		if path.Dir(p) == znode {
			children = append(children, path.Base(p))
		}
	}
	switch {
	case !exists:
		return "absent", true
	case znode == zkpaths.BrokerIDs, znode == zkpaths.BrokerTopics, znode == zkpaths.DeleteTopics, znode == zkpaths.ISRNotifications:
		if len(children) == 0 {
			return "empty", true
		}
		if znode == zkpaths.BrokerIDs {
			return humanize.List(slices.Sorted(slices.Values(idsIn(strings.Join(children, " "))))), true
		}
		return strings.Join(children, ", "), znode != zkpaths.ISRNotifications // which is drawn by its contents
	case znode == zkpaths.ReassignPartitions:
		moves := must(zkpaths.DecodeReassignments(data, false))
		return fmt.Sprint(moves[0].Partition, " to ", humanize.BrokerList(moves[0].Replicas)), true
	case znode == zkpaths.Controller:
		return fmt.Sprint("controller ", must(zkpaths.DecodeController(data)).Broker), true
	case znode == zkpaths.ControllerEpoch:
		return string(data), true
	case follows != nil && znode == zkpaths.PartitionStatePath(*follows):
		l := must(zkpaths.DecodePartitionState(*follows, data, 0))
		words = fmt.Sprintf("leader %d, ISR %s, leader epoch %d", l.Leader, humanize.BrokerList(l.ISR), l.LeaderEpoch)
		return strings.Replace(words, "leader -1", "no leader", 1), true
	case follows != nil && znode == zkpaths.TopicPath(follows.Topic):
		partitions := must(zkpaths.DecodeTopic(follows.Topic, data)).Partitions
		if int(follows.Partition) >= len(partitions) {
			return "exists", true
		}
		a := partitions[follows.Partition]
		words = "replicas " + humanize.BrokerList(a.Replicas)
		for label, ids := range map[string][]kafka.BrokerID{", adding ": a.Adding, ", removing ": a.Removing} {
			if len(ids) > 0 {
				words += label + humanize.BrokerIDs(ids)
			}
		}
		return words, true
	}
	return "", false
}
