package browser

import (
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"
)

// sight is what a step of a story tells its reader to look at.
type sight struct {
	roles   string   // of the story's brokers A, B and C; "" if the partition is gone
	growing bool     // the bars of all that are in sync grow
	says    []string // phrases of one line of the timeline, in which {a} is broker A
	also    func(s screen, cast []int) bool
	lights  []string          // some of what the replay lights from this step's beginning on; see picture.Lit
	drawn   map[string]string // a phrase of each of some parts of the table of records
	copies  []string          // the first rows of the table of records, if the story has one; see seesCopies
	axis    string            // a part of the time axis, if the story has one
}

var (
	created = sight{roles: "leader isr isr", says: []string{"leader {a}"},
		lights: []string{"/brokers/topics watcher fired", "NewPartition -> OnlinePartition", "NewReplica -> OnlineReplica", "broker {a} LeaderAndIsr UpdateMetadata"}}
	written = sight{roles: "leader isr isr", growing: true}
)

var sights = map[string][]sight{
	"lagging-follower": {created, written,
		{roles: "leader out isr", growing: true, says: []string{"broker {b}", "behind", "ago"}, lights: []string{"state broker {a} writes"},
			also: func(s screen, cast []int) bool { return s.Rows[0].Cells[cast[1]].Fill < 1 }},
		{roles: "leader isr isr", growing: true, says: []string{"broker {b}", "grew"}, lights: []string{"broker {a} proposes"}}},
	"leader-dies": {created, written,
		{roles: "down leader isr", growing: true, says: []string{"broker {a}", "leader {a} → {b}"},
			lights: []string{"/brokers/ids watcher fired", "OnlinePartition -> OfflinePartition", "OnlineReplica -> OfflineReplica"}},
		// The controller's periodic election may let A lead again.
		{roles: "* * isr", growing: true, lights: []string{"OfflineReplica -> OnlineReplica", "proposes"}, also: func(s screen, _ []int) bool {
			return len(s.Rows[0].with("isr")) == 2 && len(s.Rows[0].with("leader")) == 1
		}}},
	"min-isr": {created, written,
		{roles: "leader out isr", growing: true},
		{roles: "leader out out", also: func(s screen, _ []int) bool { return strings.Contains(s.Load, "NOT_ENOUGH_REPLICAS") }},
		written},
	"reassignment": {{roles: "leader isr -"}, {roles: "leader isr -", growing: true},
		{roles: "leader+removing isr out+adding", lights: []string{"/admin/reassign_partitions watcher fired", "NonExistentReplica -> NewReplica"}, also: func(s screen, cast []int) bool {
			c := s.Rows[0].Cells[cast[2]]
			return c.Behind > 0 && c.Fill == 0
		}},
		{roles: "- isr leader", growing: true, says: []string{"leader {a} → {c}"},
			lights: []string{"NewReplica -> OnlineReplica", "ReplicaDeletionSuccessful -> NonExistentReplica"}}},
	"deletion": {created, {roles: "leader down isr"},
		{roles: "* down *", says: []string{"marked for deletion"},
			lights: []string{"/admin/delete_topics watcher fired", "-> ReplicaDeletionSuccessful", "-> ReplicaDeletionIneligible"},
			also: func(s screen, _ []int) bool {
				return strings.Contains(s.Now, "is being deleted") && !s.says("deleted story-")
			}},
		{says: []string{"deleted story-"}, lights: []string{"broker {b} StopReplica", "-> NonExistentReplica"}}},
	"controller-failover": {
		{roles: "leader isr isr", says: []string{"leader {a}"}, lights: []string{"Controller {c} epoch 1"}},
		{roles: "leader isr isr", lights: []string{"/controller watcher fired", "epoch 2"}},
		{roles: "leader isr isr", says: []string{"refused", "controller {c} resigned"},
			lights: []string{"Controller {c} epoch 1 has resigned", "/controller_epoch write refused"}}},
	// The columns are those of the brokers A, B and C.
	"lost-records": {{copies: []string{"2 committed committed committed"}},
		{copies: []string{"5 pending - -", "4 pending - -", "3 pending - -", "2 committed committed committed"}},
		{copies: []string{"5 diverged - -"}, says: []string{"3 acknowledged records lost", "offsets 3-5 with acks=1", "broker {b} was elected"},
			drawn: map[string]string{`[data-key="5-0"]`: "acknowledged, but lost"}},
		{copies: []string{"5 - committed committed", "5 diverged - -"}, drawn: map[string]string{`[data-key="5-0"]`: "order 6", `[data-key="5-1"]`: "order 9"}},
		{copies: []string{"5 committed committed committed", "4 committed committed committed"}},
		{copies: []string{"8 pending - -"}},
		{copies: []string{"8 - committed committed", "8 diverged - -"}, drawn: map[string]string{`[data-key="8-2"]`: "diverged from the leader", `[data-key="8-3"]`: "order 12"},
			also: func(s screen, _ []int) bool { return len(s.saying("records lost")) <= 1 }}},
	"replaced-leader": {{copies: []string{"2 committed committed committed"}},
		{copies: []string{"2 committed committed committed"}, says: []string{"leader {a} → {b}"}, lights: []string{"/brokers/ids watcher fired", "broker {b} LeaderAndIsr"}},
		{copies: []string{"5 - committed committed", "5 diverged - -"}, says: []string{"acknowledged records lost", "with acks=1"},
			drawn: map[string]string{`[data-key="5-0"]`: "acknowledged, but lost", `[data-key="5-1"]`: "order 9"}},
		{copies: []string{"8 diverged - -"}, lights: []string{"broker {a} proposes"}},
		{copies: []string{"8 committed committed committed"}, says: []string{"truncated its log from offset 9 to 3"},
			drawn: map[string]string{`[data-key="3-1"]`: "order 7", `[data-key="8-1"]`: "order 12"}}},
	// Which rule acts depends on the machine's speed. Package actions checks that on virtual time.
	"batching": {{axis: ".max-delay .over"}, {axis: ".releases circle", lights: []string{"/isr_change_notification broker {a} writes"}}, {axis: ".linger rect"}, {axis: ".changes circle"}},
}

func TestStoriesShowWhatTheyPromise(t *testing.T) {
	t.Parallel()
	for name, steps := range sights {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			dev := startDev(t, "--topic", "orders:1:3")
			p := open(t, dev.host, "/")
			// Stories spare the controller as far as they can, so it is their broker C.
			controller := p.seesWell(1).Controller
			cast := append(slices.DeleteFunc([]int{1, 2, 3}, func(id int) bool { return id == controller }), controller)
			p.resize(laptopWidth, laptopHeight)
			p.click(`#views a[href="/stories"]`)
			p.until(`document.querySelectorAll("#stories button").length === %s`, len(sights))
			p.click(script("#stories button[value=%s]", name))
			for i, want := range steps {
				p.untilText("#guide", fmt.Sprintf("step %d of %d", i+1, len(steps)))
				p.until(`document.querySelector("#sight.good, #sight.bad")`)
				if p.count("#sight.bad") > 0 {
					t.Fatalf("step %d: %s", i+1, p.text("#sight"))
				}
				want.await(p, cast)
				p.showsTextAndBrokers()
				p.screenshot(fmt.Sprint(i + 1))
				if i == len(steps)-2 {
					p.screenshotsOfEachLook()
				}
				p.seesLit(naming(cast, want.lights)...)
				p.showsTextAndBrokers()
				p.click("#next")
			}
			p.untilText("#ended", "deleted")
			p.visit("/")
			p.seesWell(1)
			if topics := run(t, program, "zk", "ls", "--zookeeper", dev.zooKeeper, "/brokers/topics"); strings.Contains(topics, "story") || !strings.Contains(topics, "orders") {
				t.Errorf("the topics afterwards: %s", topics)
			}
		})
	}
}

// showsTextAndBrokers checks that a story's step needs no scrolling, and that one button says "Next".
func (p *tab) showsTextAndBrokers() {
	p.t.Helper()
	p.resize(laptopWidth, laptopHeight)
	p.inWindow("#guide > :is(h1, p), #next, #says, .drawn-brokers .box")
	if n := eval[int](p, `[...document.querySelectorAll("button, .button")].filter((e) => /^Next/.test(e.ariaLabel ?? e.textContent)).length`); n > 1 {
		p.t.Errorf("%d buttons say Next", n)
	}
}

func TestStorysReplayWaitsUntilAPhoneShowsIt(t *testing.T) {
	t.Parallel()
	p := open(t, startDev(t).host, "/stories")
	p.prefers("light", "no-preference")
	p.click(`#stories button[value="leader-dies"]`)
	p.resize(phoneWidth, phoneHeight)
	p.until(`document.querySelector("#sight.good")`)
	p.visit("/stories")
	p.untilText("#replay-play", "Play")
	// The sentence is in the window, but no broker is.
	eval[any](p, `document.getElementById("says").scrollIntoView({ block: "end" })`)
	time.Sleep(6 * time.Second) // longer than a step lasts
	if step := p.picture().Number; step != 1 {
		t.Errorf("the replay has run to step %d unseen", step)
	}
	eval[any](p, `document.getElementById("replay").scrollIntoView()`)
	p.until(`document.getElementById("replay-number")?.textContent > 1`)
}

// screenshotsOfEachLook keeps the page on a phone, beside a terminal and on a laptop, light and dark.
func (p *tab) screenshotsOfEachLook() {
	p.t.Helper()
	for _, scheme := range []string{"dark", "light"} {
		p.scheme(scheme)
		for _, window := range [][2]int64{{phoneWidth, 1700}, {halfWidth, 1300}, {laptopWidth, 1200}} {
			p.resize(window[0], window[1])
			eval[any](p, "scrollTo(0, 0)")
			p.fits()
			p.screenshot(fmt.Sprint(window[0], "-", scheme))
		}
	}
}

// naming puts the ids of a story's brokers into phrases.
func naming(cast []int, phrases []string) (named []string) {
	names := strings.NewReplacer("{a}", fmt.Sprint(cast[0]), "{b}", fmt.Sprint(cast[1]), "{c}", fmt.Sprint(cast[2]))
	for _, phrase := range phrases {
		named = append(named, names.Replace(phrase))
	}
	return named
}

func (want sight) await(p *tab, cast []int) {
	p.t.Helper()
	if want.axis != "" {
		p.untilText("#axis", fmt.Sprint("by broker ", cast[0]))
		p.until(`[...document.querySelectorAll(%s)].some((e) => e.getBoundingClientRect().width > 0)`, "#axis "+want.axis)
		p.until(`document.querySelectorAll("#hops li").length === document.querySelectorAll("#axis .releases circle").length`)
		return
	}
	phrases := naming(cast, want.says)
	if want.copies != nil {
		want.awaitRecords(p, cast, phrases)
		return
	}
	first := p.sees(fmt.Sprintf("brokers %v as %q, and a line with %q", cast, want.roles, phrases), func(s screen) bool {
		return want.hasRoles(s, cast) && s.says(phrases...) && (want.also == nil || want.also(s, cast))
	})
	if !want.growing {
		return
	}
	p.sees("growing bars", func(s screen) bool {
		return want.hasRoles(s, cast) && !slices.ContainsFunc(slices.Concat(s.Rows[0].with("leader"), s.Rows[0].with("isr")), func(id int) bool {
			return s.Rows[0].Cells[id].End <= first.Rows[0].Cells[id].End
		})
	})
}

func (want sight) awaitRecords(p *tab, cast []int, phrases []string) {
	p.t.Helper()
	var rows []string
	for _, row := range want.copies {
		cells := strings.Fields(row)
		byID := slices.Clone(cells)
		for i, id := range cast {
			byID[id] = cells[i+1]
		}
		rows = append(rows, strings.Join(byID, " "))
	}
	p.seesCopies(rows...)
	p.sees(fmt.Sprintf("a line with %q", phrases), func(s screen) bool { return s.says(phrases...) && (want.also == nil || want.also(s, cast)) })
	for part, phrase := range want.drawn {
		p.untilText("#record-table "+part, phrase)
	}
}

// hasRoles compares the drawing with the roles, of which "*" is any.
func (want sight) hasRoles(s screen, cast []int) bool {
	if want.roles == "" {
		return len(s.Rows) == 0
	}
	return len(s.Rows) == 1 && slices.EqualFunc(strings.Fields(want.roles), cast, func(role string, id int) bool {
		return role == "*" || role == s.Rows[0].roles(id)
	})
}
