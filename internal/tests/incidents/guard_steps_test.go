package incidents

import (
	"fmt"
	"maps"
	"os"
	"slices"
	"strings"
	"time"

	"github.com/zkcontroller/zkcontroller/internal/base/slicesx"
	"github.com/zkcontroller/zkcontroller/kafka"
	"github.com/zkcontroller/zkcontroller/zkpaths"
)

// guardSetUp is the part of a script that the tests of the guard against lost disks add.
type guardSetUp struct {
	Guard     bool `yaml:",omitempty"`          // "run" has its guard against lost disks
	OnlyRun   bool `yaml:"onlyRun,omitempty"`   // emulated brokers do not stand for election
	SecondDir bool `yaml:"secondDir,omitempty"` // emulated brokers have two log directories
	Versioned bool `yaml:",omitempty"`          // "run" knows the brokers' version without the guard too
}

// logDirs returns all log directories of a broker, given its first.
func (g guardSetUp) logDirs(first string) []string {
	if g.SecondDir {
		return []string{first, first + "-second"}
	}
	return []string{first}
}

// knowsVersion reports whether "run" gets --inter-broker-protocol-version, with which it leads before any broker is up.
func (g guardSetUp) knowsVersion() bool { return g.Guard || g.OnlyRun || g.Versioned }

// guardVerbs are further steps. They need a guardedSite. Those that begin with "expect" abandon the play if they fail.
var guardVerbs = map[string]verb{
	"lose":        {(*play).lose, 1, false},       // ID [DIR]: wipe a broker that is down, or only its directory 1 or 2
	"idle":        {(*play).idle, 2, false},       // NAME REPLICAS...: create a topic, and neither wait nor write
	"make-folder": {(*play).makeFolder, 2, false}, // TOPIC ID: create empty folders on a broker that is down
	"break-dir":   {(*play).breakDir, 1, false},   // ID: make the first log directory of a broker that is down unusable
	"mend-dir":    {(*play).mount, 1, false},      // ID: undo that
	"unmount":     {(*play).unmount, 1, false},    // ID: hide the first log directory of a broker that is down
	"mount":       {(*play).mount, 1, false},      // ID: undo that, which hides what the broker has written since
	"await-role":  {(*play).awaitRole, 0, false},
	"leaders":     {(*play).noteLeaderless, 0, false}, // a check that does not wait
	"rescue":      {(*play).rescue, 0, false},         // count the erased records, then elect uncleanly where the guard waits

	"expect":           {(*play).expectState, 3, false},    // TOPIC LEADER ISR: -1 is no leader, and "none" an empty ISR
	"expect-role":      {(*play).expectRole, 1, false},     // "run" or "broker": who has it, or soon will
	"expect-writes":    {(*play).expectWrites, 0, false},   // every partition takes a record with acks=all
	"expect-no-folder": {(*play).expectNoFolder, 2, false}, // TOPIC ID
	"expect-records":   {(*play).expectRecords, 3, false},  // TOPIC ID N: that many acknowledged ones are on the broker's disk
	"expect-log":       {(*play).expectLog, 2, false},      // N TEXT: that many lines of "run" contain it
}

func init() { maps.Copy(verbs, guardVerbs) }

// guardedSite is a site with what the guard's steps count.
type guardedSite struct {
	site
	log func() string // of all instances of "run"

	lostWithDisk map[*entry]bool // when a disk was lost, no other assigned replica had these records
	erased       int             // the other records with acks=all that no assigned replica has
	erasures     []difference    // where those were found
	trusted      int             // records that a reassignment has left only to a disk that was just lost; they are not in erased
	rescued      int             // partitions that waited for an operator

	refusals []int // the rounds in which "run" has refused a move, if its log was kept

	lateFolder map[kafka.TopicPartition]bool // the guard may have asked for a folder before it was created
}

func newGuardedSite(s site, log func() string) *guardedSite {
	return &guardedSite{site: s, log: log, lostWithDisk: map[*entry]bool{}, lateFolder: map[kafka.TopicPartition]bool{}}
}

// absentRecords returns the acknowledged records with acks=all that are on no assigned replica's disk, apart from those
// of which that is known.
func (p *play) absentRecords(tps ...kafka.TopicPartition) (absent []*entry) {
	for _, tp := range tps {
		assigned := p.assignments(tp.Topic)[tp].Replicas
		p.ledger.mu.Lock()
		entries := p.ledger.acknowledged[tp]
		p.ledger.mu.Unlock()
		onDisk := stored(p.folders(tp, assigned...)...)
		for _, e := range entries {
			if e.acks == acksAll && !e.lost && !onDisk[e.value] && !p.site.(*guardedSite).lostWithDisk[e] {
				absent = append(absent, e)
			}
		}
	}
	return absent
}

// countErased counts the records that the guard should have saved.
func (p *play) countErased(tp kafka.TopicPartition) {
	absent := p.absentRecords(tp)
	if len(absent) == 0 {
		return
	}
	s, h := p.site.(*guardedSite), p.readHistory()
	erased := len(slicesx.Filter(absent, func(e *entry) bool { return !h.trustedLostDisks(p.round.LostReplicas, tp, e.value) }))
	s.erased += erased
	s.trusted += len(absent) - erased
	if erased > 0 {
		s.erasures = append(s.erasures, difference{round: len(p.outcome.Rounds) + 1, kind: "erased", subject: fmt.Sprint("from ", tp),
			partition: tp, promise: true, text: fmt.Sprint(erased, " records that another replica had when a disk was lost")})
	}
}

func (p *play) lose(args []string) {
	id := p.brokers(args[0])[0]
	p.awaitExit(id)
	dirs := p.script.logDirs(p.site.logDir(id))
	if len(args) > 1 {
		dirs = dirs[p.number(args[1])-1:][:1]
	}
	before := p.absentRecords(p.partitions("")...)
	p.noteLostDisk(id, dirs...)
	maps.DeleteFunc(p.kept, func(r replica, _ bool) bool { return r.on == id })
	for _, dir := range dirs {
		p.must(os.RemoveAll(dir))
	}
	for _, e := range p.absentRecords(p.partitions("")...) {
		p.site.(*guardedSite).lostWithDisk[e] = !slices.Contains(before, e)
	}
}

func (p *play) idle(args []string) {
	topic := zkpaths.Topic{Version: 1}
	for i, list := range args[1:] {
		a := zkpaths.PartitionAssignment{Partition: int32(i)}
		a.Replicas = p.brokers(list)
		topic.Partitions = append(topic.Partitions, a)
		p.replicas[kafka.TopicPartition{Topic: args[0], Partition: a.Partition}] = a.Replicas
	}
	for _, w := range zkpaths.CreateTopic(args[0], topic, nil, false) {
		p.change(w)
	}
}

func (p *play) makeFolder(args []string) {
	for _, tp := range p.partitions(args[0]) {
		p.must(os.MkdirAll(p.folders(tp, p.brokers(args[1])...)[0], 0o755))
	}
}

func (p *play) unmount(args []string) {
	id := p.brokers(args[0])[0]
	p.awaitExit(id)
	dir := p.site.logDir(id)
	p.must(os.Rename(dir, dir+"-away"))
}

func (p *play) mount(args []string) {
	id := p.brokers(args[0])[0]
	p.awaitExit(id)
	dir := p.site.logDir(id)
	p.must(os.RemoveAll(dir))
	p.must(os.Rename(dir+"-away", dir))
}

func (p *play) breakDir(args []string) {
	p.unmount(args)
	p.must(os.WriteFile(p.site.logDir(p.brokers(args[0])[0]), nil, 0o644))
}

func (p *play) awaitRole([]string) {
	p.await("run has the role", func() bool { return p.holder() == ourID && p.holderSession() != p.role.dead })
}

// noteLateFolders notes the partitions that have yet to get a folder on a broker that is about to be asked for it.
func (p *play) noteLateFolders(asked []kafka.BrokerID) {
	if s, ok := p.site.(*guardedSite); ok {
		for tp, assigned := range p.replicas {
			lacks := func(id kafka.BrokerID) bool { return slices.Contains(assigned, id) && !p.hasFolder(replica{tp, id}) }
			s.lateFolder[tp] = s.lateFolder[tp] || slices.ContainsFunc(asked, lacks)
		}
	}
}

// noteFailover precedes every step. After these, the guard may ask all brokers.
func (p *play) noteFailover(verb string) {
	if slices.Contains([]string{"start-controller", "crash-controller", "depose", "mend", "zk-up"}, verb) {
		p.noteLateFolders(p.script.ids())
	}
}

// noteLeaderless lists the partitions without a leader that serves. With the guard, it leaves out the manual's
// exception: a replica has never had its folder, and another one is away.
//
// A replica that gets its folder late also joins the ISR a moment later, and may leave the leadership to another. The
// next failure can then hit a different leader than without the guard. That is excused only where the guard withholds
// nothing: the leader that it has elected is away, or all of the ISR is. A broker that is cut off from "run" may leave
// the leadership to another too, which is excused only while that leader is registered.
func (p *play) noteLeaderless([]string) {
	sessions, result := p.brokerSessions(), recovery{Creates: true}
	present := func(id kafka.BrokerID) bool {
		return sessions[id] != 0 && slices.Contains(p.serving(), id) && p.links[linkOf(id, ourID)] == open
	}
	states, c := p.states(), newClient(p.site.dial)
	defer c.close()
	for _, tp := range p.partitions("") {
		state := states[tp]
		if len(state.ISR) > 0 && present(state.Leader) && c.leads(p.site.address(state.Leader), tp) { // it may not have been told
			continue
		}
		assigned := p.assignments(tp.Topic)[tp].Replicas // during a move, the old replicas too
		neverCreated := slices.ContainsFunc(assigned, func(id kafka.BrokerID) bool { return !p.hasFolder(replica{tp, id}) })
		anyAway := len(slicesx.Filter(assigned, present)) < len(assigned)
		if neverCreated && anyAway {
			p.round.NeverCreated = append(p.round.NeverCreated, tp)
		}
		withheld := (state.Leader == kafka.NoLeader || present(state.Leader)) && slices.ContainsFunc(state.ISR, present)
		leaderAway := sessions[state.Leader] != 0 && !present(state.Leader)
		tookAnotherCourse := p.site.(*guardedSite).lateFolder[tp] && !withheld || p.round.Faults.hit(tp, p.round.Faults.cutOff) && leaderAway
		if excused := p.script.Guard && anyAway && (neverCreated || tookAnotherCourse); !excused {
			result.Leaderless = append(result.Leaderless, tp)
		}
	}
	p.round.Checks = append(p.round.Checks, result)
	p.tell("without a leader: %v", result.Leaderless)
}

// rescue follows the repair of all faults.
func (p *play) rescue([]string) {
	var waiting []kafka.TopicPartition
	atRest := func() bool {
		waiting = nil
		for tp, state := range p.states() {
			hasFolder := func(id kafka.BrokerID) bool { return p.hasFolder(replica{tp, id}) }
			switch assigned := p.assignments(tp.Topic)[tp].Replicas; {
			case state.Leader == kafka.NoLeader && len(state.ISR) <= 1 && !slices.ContainsFunc(state.ISR, hasFolder):
				waiting = append(waiting, tp)
			case state.Leader == kafka.NoLeader || len(state.ISR) < len(assigned):
				return false
			}
		}
		return isOurs(p.holder())
	}
	// The sessions of the dead end, and the last answers arrive.
	time.Sleep(p.script.longestSession() + 2*tickTime)
	p.poll(healLimit, atRest)
	for _, tp := range p.partitions("") {
		p.countErased(tp)
	}
	p.site.(*guardedSite).rescued += len(waiting)
	p.poll(healLimit, func() bool {
		if atRest(); len(waiting) > 0 {
			c := newClient(p.site.dial)
			defer c.close()
			p.round.Permitted = including(p.round.Permitted, waiting...)
			c.electUnclean(c.metadata(p.site.address(1)).controller, waiting)
		}
		return len(waiting) == 0
	})
}

func (p *play) expectState(args []string) {
	leader := kafka.BrokerID(p.number(args[1]))
	var isr []kafka.BrokerID
	if args[2] != "none" {
		isr = p.brokers(args[2])
	}
	var found kafka.LeaderAndISR
	if !p.poll(checkLimit, func() bool {
		states := p.states()
		return !slices.ContainsFunc(p.partitions(args[0]), func(tp kafka.TopicPartition) bool {
			found = states[tp]
			return found.Leader != leader || !slices.Equal(slices.Sorted(slices.Values(found.ISR)), isr)
		})
	}) {
		p.abandon("the leader is %d, and the ISR %v", found.Leader, found.ISR)
	}
}

func (p *play) expectRole(args []string) {
	has := map[string]func(party) bool{"run": isOurs, "broker": isBroker}[args[0]]
	if has == nil {
		p.abandon(`give "run" or "broker"`)
	}
	if !p.poll(checkLimit, func() bool { return has(p.holder()) }) {
		p.abandon("%d has it", p.holder())
	}
}

func (p *play) expectWrites([]string) {
	tps := p.partitions("")
	if taken, _ := p.writeUntil(time.Now().Add(checkLimit), tps, 1, nil); taken < len(tps) {
		p.abandon("only %d of %d partitions take writes", taken, len(tps))
	}
}

func (p *play) expectNoFolder(args []string) {
	for _, tp := range p.partitions(args[0]) {
		if p.hasFolder(replica{tp, p.brokers(args[1])[0]}) {
			p.abandon("there is a folder %v", tp)
		}
	}
}

func (p *play) expectRecords(args []string) {
	found := 0
	if !p.poll(checkLimit, func() bool {
		found = 0
		for _, tp := range p.partitions(args[0]) {
			onDisk := stored(p.folders(tp, p.brokers(args[1])...)...)
			found += len(slicesx.Filter(p.ledger.acknowledged[tp], func(e *entry) bool { return onDisk[e.value] }))
		}
		return found == p.number(args[2])
	}) {
		p.abandon("there are %d records", found)
	}
}

func (p *play) expectLog(args []string) {
	text, log := strings.Join(args[1:], " "), p.site.(*guardedSite).log
	if !p.poll(checkLimit, func() bool { return strings.Count(log(), text) == p.number(args[0]) }) {
		p.abandon("it is there %d times:\n%s", strings.Count(log(), text), log())
	}
}
