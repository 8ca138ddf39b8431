package incidents

import (
	"fmt"
	"math/rand/v2"
	"reflect"
	"slices"
	"strings"
	"testing"
)

// walk generates a script. Each round begins with a healthy cluster, takes random steps that disturb it, give it work or
// repair it, and then repairs what is left in a random order. The walk keeps just enough state to take only steps that
// can be played.
type walk struct {
	*rand.Rand
	script script
	real   bool // only what real servers can play
	lines  []string

	down     []int    // brokers
	stopping []int    // those of them that may still run
	hung     []int    // brokers
	severed  []string // the arguments of cut and hold
	zkRepair string   // the step that brings ZooKeeper back; "" while it is up
	runDown  bool
	lowered  bool // unclean elections were allowed for the moving topic

	roleTouched bool // in this round; afterwards nobody knows who has the role, so the reference could not follow
	moved       bool // in this round; the znode takes one plan at a time
	withdrawn   bool
	doomed      string // a topic that may be deleted
	topics      int
}

func generatedScripts(count int, real bool) (scripts []script) {
	for i := range count {
		scripts = append(scripts, generate(*firstSeed+i, real))
	}
	return scripts
}

func pick[T any](w *walk, from ...T) T { return from[w.IntN(len(from))] }
func (w *walk) oneIn(n int) bool       { return w.IntN(n) == 0 }

func (w *walk) say(words ...any) { w.lines = append(w.lines, fmt.Sprintln(words...)) }

func generate(seed int, real bool) script {
	w := &walk{Rand: rand.New(rand.NewPCG(uint64(seed), 0)), real: real}
	w.setUp(seed)
	rounds := 4
	if real {
		rounds = 1
	}
	for i := range rounds {
		if i > 0 {
			w.say("next")
		}
		w.round()
	}
	w.script.Steps = strings.Join(w.lines, "")
	w.script.production = drawProduction(seed)
	if real && w.script.count("start") > 0 { // see unreal
		w.script.Typo = false
	}
	return w.script
}

// drawProduction has a random stream of its own, so that a seed's steps do not depend on it.
func drawProduction(seed int) (p production) {
	w := &walk{Rand: rand.New(rand.NewPCG(uint64(seed), 3))}
	p.ControlPlane, p.Typo, p.SASL = w.oneIn(3), w.oneIn(5), w.oneIn(3)
	p.Refresh = pick(w, 0, 0, 0, 0, 3, 20)
	if p.SASL {
		p.ACLs = pick(w, 0, 100, 100, 2000, 6000) // the last take longer than "run" waits for a silent broker
		p.LeastRights = p.ACLs > 0 && w.oneIn(3)
	}
	return p
}

func (w *walk) setUp(seed int) {
	s := &w.script
	*s = script{Name: fmt.Sprint("seed-", seed), Kafka: pick(w, "3.9.1", "3.9.1", "3.9.1", "2.4.1", "2.3.1"), Brokers: pick(w, 2, 3, 3),
		Listeners: w.oneIn(4), Chroot: w.oneIn(4), Standby: w.oneIn(4)}
	s.Sessions = pick(w, []int{7, 8, 9}, []int{6, 6, 6}, []int{6, 6, 6}, []int{9, 6, 12}, []int{18, 18, 18}, []int{6, 18, 30}, []int{60, 60, 60})
	if w.real {
		s.Kafka, s.Sessions = pick(w, "3.9.1", "2.4.1"), []int{7, 8, 9}
	}
	s.Sessions = s.Sessions[:s.Brokers]
	w.Shuffle(s.Brokers, func(i, j int) { s.Sessions[i], s.Sessions[j] = s.Sessions[j], s.Sessions[i] })
	s.RunSession = pick(w, s.Sessions...) // as Kafka's controller has that of a broker
	if !w.oneIn(4) {
		s.File = append(s.File, "auto.leader.rebalance.enable=false")
	}
	if w.oneIn(5) {
		s.File = append(s.File, "unclean.leader.election.enable=true")
		if w.oneIn(2) {
			w.say("set-brokers unclean.leader.election.enable=false")
		}
	}
	if s.Brokers == 2 {
		w.say("topic orders 1,2 2,1")
	} else {
		w.say("topic orders", pick(w, "1,2,3 2,3,1 3,1,2", "1,2 2,3 3,1", "1,3,2 2,1 3,2"))
	}
	if w.oneIn(3) {
		w.say("set-topic orders min.insync.replicas=2")
	}
	w.say("topic moving", w.replicas())
	w.say("traffic")
}

func (w *walk) round() {
	w.roleTouched, w.moved, w.withdrawn = false, false, false
	if w.doomed == "" && w.oneIn(5) {
		w.topics++
		w.doomed = fmt.Sprint("doomed", w.topics)
		w.say("topic", w.doomed, w.replicas(), w.replicas())
	}
	for left := 1 + w.IntN(4); left > 0; {
		switch n := w.IntN(10); {
		case n < 5 && w.disturb():
			left--
			w.pause()
		case n >= 5 && n < 8 && w.work(), n >= 8 && w.repair():
			w.pause()
		}
	}
	for w.oneIn(3) {
		if w.work() {
			w.pause()
		}
	}
	for w.repair() {
		w.pause()
		if w.oneIn(6) {
			w.work()
		}
	}
	if w.lowered {
		w.lowered = false
		w.say("set-topic moving unclean.leader.election.enable=false")
	}
}

// pause is short enough to meet work that is under way, a part of a session, or long enough for sessions, ISRs or time
// limits to run out.
func (w *walk) pause() {
	session := pick(w, w.script.Sessions...)
	switch n := w.IntN(20); {
	case n < 3:
	case n < 6:
		w.say("pause", pick(w, 0.003, 0.01, 0.03, 0.2))
	case n < 12:
		w.say("pause", 1+w.IntN(3))
	case n < 15:
		w.say("pause", 1+w.IntN(session))
	case n < 19 || w.real:
		w.say("pause", session+2+w.IntN(6))
	default:
		w.say("pause", session+30+w.IntN(20))
	}
}

func (w *walk) all() (ids []int) {
	for i := range w.script.Brokers {
		ids = append(ids, i+1)
	}
	return ids
}

func except(ids, unwanted []int) []int {
	return slices.DeleteFunc(slices.Clone(ids), func(id int) bool { return slices.Contains(unwanted, id) })
}

// some returns one of the ids more often than several, in a random order.
func (w *walk) some(ids []int) []int {
	ids = slices.Clone(ids)
	w.Shuffle(len(ids), func(i, j int) { ids[i], ids[j] = ids[j], ids[i] })
	return ids[:min(len(ids), pick(w, 1, 1, 1, 2, 3))]
}

func list(ids []int) string {
	return strings.ReplaceAll(strings.Trim(fmt.Sprint(ids), "[]"), " ", ",")
}

func (w *walk) replicas() string {
	order := w.Perm(w.script.Brokers)[:min(w.script.Brokers, pick(w, 1, 2, 2))]
	for i := range order {
		order[i]++
	}
	return list(order)
}

// isSevered reports whether a link between two parties is cut or held.
func (w *walk) isSevered(a, b string) bool {
	return slices.ContainsFunc(w.severed, func(args string) bool {
		left, right, _ := strings.Cut(args, " ")
		return slices.Contains(strings.Split(left, ","), a) && slices.Contains(strings.Split(right, ","), b)
	})
}

// disturb reports false if it has drawn an incident that cannot happen now.
func (w *walk) disturb() bool {
	up, zkUp := except(w.all(), w.down), w.zkRepair == ""
	awake := except(up, w.hung)
	switch n := w.IntN(100); {
	case n < 26 && len(up) > 0:
		ids := w.some(up)
		w.down, w.hung = append(w.down, ids...), except(w.hung, ids)
		w.say("crash", list(ids))
	case n >= 26 && n < 33 && len(awake) > 0:
		id := pick(w, awake...)
		w.down, w.stopping = append(w.down, id), append(w.stopping, id)
		w.say("stop", id)
	case n >= 33 && n < 43 && len(awake) > 0:
		id := pick(w, awake...)
		w.hung = append(w.hung, id)
		w.say("hang", id)
	case n >= 43 && n < 60:
		w.sever(list(w.some(w.all())), "zk")
	case n >= 60 && n < 66 && !w.real:
		id := pick(w, w.all()...)
		w.sever(fmt.Sprint(id), list(w.some(except(w.all(), []int{id}))))
	case n >= 66 && n < 72 && !w.real && !w.roleTouched:
		w.sever("run", list(w.some(w.all())))
	case n >= 72 && n < 77 && zkUp:
		w.say("zk-election")
	case n >= 77 && n < 81 && zkUp:
		w.zkRepair = "zk-up"
		w.say("zk-down")
	case n >= 81 && n < 86 && zkUp:
		w.zkRepair, w.down, w.stopping, w.hung, w.runDown, w.roleTouched = "power-on", w.all(), nil, nil, true, true
		w.say("power-off")
	case n >= 86 && zkUp && !w.roleTouched:
		w.roleTouched = true
		step := pick(w, "kill-controller", "kill-controller", "hand-back", "crash-controller", "depose", "", "")
		if step == "" {
			w.sever("run", "zk")
			break
		}
		w.runDown = step == "kill-controller" || step == "hand-back"
		w.say(step)
	default:
		return false
	}
	return true
}

func (w *walk) sever(left, right string) {
	w.severed = append(w.severed, left+" "+right)
	w.say(pick(w, "cut", "hold"), left, right)
}

// work reports false if it has drawn a request that cannot be made now.
func (w *walk) work() bool {
	switch n := w.IntN(10); {
	case w.zkRepair != "":
		return false
	case n < 5 && !w.moved:
		w.moved = true
		w.say("move moving", w.replicas())
	case n < 2 && !w.withdrawn:
		w.withdrawn = true
		w.say("withdraw")
	case n == 5:
		w.say("prefer")
	case n == 6 && len(w.down) > 0 && w.script.Kafka != "2.3.1": // the request came with 2.4
		w.say("unclean", pick(w, "orders", "moving"))
	case n == 7 && len(w.down) > 0 && !w.lowered:
		w.lowered = true
		w.say("set-topic moving unclean.leader.election.enable=true")
	case n >= 8 && w.doomed != "":
		w.say("delete", w.doomed)
		w.doomed = ""
	default:
		return false
	}
	return true
}

// repair undoes one fault, and reports false if none is left. A server is started only while it can reach ZooKeeper.
func (w *walk) repair() bool {
	var choices []func()
	for i, args := range w.severed {
		choices = append(choices, func() {
			w.severed = slices.Delete(w.severed, i, i+1)
			w.say("mend", args)
		})
	}
	for _, id := range w.hung {
		choices = append(choices, func() {
			w.hung = except(w.hung, []int{id})
			w.say("wake", id)
		})
	}
	if w.zkRepair != "" {
		choices = append(choices, func() {
			w.say(w.zkRepair)
			w.zkRepair = ""
		})
	}
	if w.runDown && w.zkRepair == "" && !w.isSevered("run", "zk") {
		choices = append(choices, func() {
			w.runDown = false
			w.say(pick(w, "start-controller", "start-controller --take-over"))
		})
	}
	ready := slices.DeleteFunc(slices.Clone(w.down), func(id int) bool { return w.zkRepair != "" || w.isSevered(fmt.Sprint(id), "zk") })
	for range ready {
		choices = append(choices, func() { w.start(w.some(ready)) })
	}
	if choices == nil {
		return false
	}
	pick(w, choices...)()
	return true
}

func (w *walk) start(ids []int) {
	for _, id := range ids {
		if slices.Contains(w.stopping, id) {
			w.say("finish", id)
		}
		if w.oneIn(6) {
			w.say("wipe", id)
		}
	}
	w.down, w.stopping = except(w.down, ids), except(w.stopping, ids)
	w.say("start", list(ids))
}

func TestTheWalkTakesEveryStep(t *testing.T) {
	// These wait for the cluster, which would put two plays out of step, or are what "next" does.
	unused := []string{"write", "await-move", "kill", "expire", "check", "settle", "take-over"}
	for name := range verbs {
		if _, ok := guardVerbs[name]; ok {
			continue
		}
		taken := false
		for seed := 1; seed <= 100 && !taken; seed++ {
			taken = generate(seed, false).count(name) > 0
		}
		if taken == slices.Contains(unused, name) {
			t.Errorf("%s: taken is %v", name, taken)
		}
	}
}

func TestTheWalkDrawsEverySetUp(t *testing.T) {
	for field := range reflect.TypeFor[production]().NumField() {
		drawn := 0
		for seed := 1; seed <= 100; seed++ {
			p := drawProduction(seed)
			if err := p.check(); err != nil {
				t.Fatalf("seed %d: %v", seed, err)
			}
			if !reflect.ValueOf(p).Field(field).IsZero() {
				drawn++
			}
		}
		if drawn == 0 || drawn > 50 {
			t.Errorf("%d of 100 scripts have %s", drawn, reflect.TypeFor[production]().Field(field).Name)
		}
	}
}
