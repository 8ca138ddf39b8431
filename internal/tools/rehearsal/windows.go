package rehearsal

import (
	"slices"
	"strconv"

	"github.com/zkcontroller/zkcontroller/internal/inspect/inforce"
	"github.com/zkcontroller/zkcontroller/internal/inspect/report"
	"github.com/zkcontroller/zkcontroller/internal/rules/health"
	"github.com/zkcontroller/zkcontroller/internal/rules/setting"
	"github.com/zkcontroller/zkcontroller/kafka"
)

// observe opens and closes the windows of the partitions that event touched.
func (r *rehearsal) observe(event string) {
	for _, p := range r.touched {
		p.touched = false
		r.noteGuess(p)
		what := r.condition(p)
		if w := p.window; w != nil && w.What != what {
			w.Steps, w.Ends, p.window = r.report.Steps-w.From, &event, nil
		}
		if p.window == nil && what != "" {
			p.window = &Window{Partition: p.String(), What: what, From: r.report.Steps}
			r.report.Windows = append(r.report.Windows, p.window)
		}
	}
	r.touched = r.touched[:0]
}

// exempt reports whether p is not in service yet or is being deleted.
func (r *rehearsal) exempt(p *partition) bool {
	return !p.now.hasState || r.state().Queued(p.Topic) || r.state().Topic(p.Topic) == nil
}

// condition returns what is wrong with p and is new or worse than before, or "".
func (r *rehearsal) condition(p *partition) string {
	switch facts := r.health(p); {
	case r.exempt(p):
		return ""
	case facts.Leaderless && !p.wasLeaderless:
		return Leaderless
	case !facts.Leaderless && facts.Shortfall > p.wasShort:
		return UnderMinISR
	}
	return ""
}

// noteGuess updates smallestGuessedISR.
func (r *rehearsal) noteGuess(p *partition) {
	size := len(p.now.ISR)
	shrank := 0 < size && size < len(p.before.ISR)
	smallest := r.smallestGuessedISR == 0 || size < r.smallestGuessedISR
	if !shrank || !smallest || r.exempt(p) {
		return
	}
	if _, assumed := r.minISR(p); assumed {
		r.smallestGuessedISR = size
	}
}

// shortfall returns how many live replicas the ISR of p is below its minimum.
func (r *rehearsal) shortfall(p *partition) int { return r.health(p).Shortfall }

// health counts a broker as down from the moment it stops, since clients notice that before its session ends.
func (r *rehearsal) health(p *partition) health.Facts {
	least, _ := r.minISR(p)
	stopped := func(id kafka.BrokerID) bool { return !r.running(id) }
	return health.Of(health.Partition{Leader: p.now.Leader, ISR: p.now.ISR, Down: stopped, MinISR: least})
}

// minISR returns the min.insync.replicas that the leader of p applies, and
// whether that is only the assumed default.
func (r *rehearsal) minISR(p *partition) (n int, assumed bool) {
	config, changed := r.configs[p.Topic]
	if t := r.cluster.Topic(p.Topic); t != nil && !changed {
		config = t.Config.Payload
	}
	if v := (inforce.Settings{Cluster: r.cluster}).Of(config, p.now.Leader, minISRKey); v.From != setting.BuiltIn {
		if n, err := strconv.Atoi(v.Text); err == nil {
			return n, false
		}
	}
	s := r.opts.Settings
	return s.MinISR, s.MinISR == 1 && s.Origins[minISRKey] == ""
}

// stillLeaderless returns the partitions of the leaderless windows that are open, sorted.
func stillLeaderless(windows []*Window) []string {
	names := []string{}
	for _, w := range windows {
		if w.What == Leaderless && w.Ends == nil {
			names = append(names, w.Partition)
		}
	}
	slices.Sort(names)
	return names
}

// judgeWindows adds the findings that any change can have.
func (r *rehearsal) judgeWindows() {
	for _, w := range r.report.Windows {
		if w.Ends == nil {
			w.Steps = r.report.Steps - w.From
		}
		switch {
		case w.What != UnderMinISR:
		case w.Ends != nil:
			r.warn(UnderMinISR, w.Partition, "the ISR would be below min.insync.replicas for a time; writes with acks=all fail meanwhile", "")
		case !r.halted():
			r.fail(UnderMinISR, w.Partition, "the ISR would stay below min.insync.replicas, so writes with acks=all would fail",
				"let the other replicas catch up first, or add replicas")
		}
	}
	if r.halted() {
		return
	}
	r.report.Offline = stillLeaderless(r.report.Windows)
	if !r.has("would-lose-leader", report.Error) {
		for _, name := range r.report.Offline {
			r.fail("would-lose-leader", name, "no leader would be left", "")
		}
	}
	if r.has("unclean-election", report.Warning) { // it was asked for
		return
	}
	for _, p := range r.partitions {
		if p.unclean {
			r.fail("unclean-election", p.String(), uncleanSays, "let the other replicas catch up first")
		}
	}
}

const uncleanSays = "a replica outside the ISR would become leader, and the records that it lacks would be lost"
