package incidents

import (
	"context"
	"io"
	"maps"
	"net"
	"reflect"
	"slices"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"go.yaml.in/yaml/v3"

	"github.com/zkcontroller/zkcontroller/kafka"
)

// These tests check the comparison itself.

var (
	somePartition  = kafka.TopicPartition{Topic: "orders"}
	otherPartition = kafka.TopicPartition{Topic: "orders", Partition: 1}

	someStream   = stream{somePartition, acksAll}
	hastyStream  = stream{somePartition, acksOne}
	otherStream  = stream{otherPartition, acksAll}
	threeBrokers = script{Brokers: 3}
)

// goodOutcome has one round, in which nothing went wrong.
func goodOutcome(changes ...func(*round)) outcome {
	none := losses{someStream: {0, 90}, hastyStream: {0, 90}, otherStream: {0, 90}}
	r := round{Checks: []recovery{{Writable: 3, Creates: true}}, Controller: ourID, Pauses: map[stream]time.Duration{someStream: beat},
		Lost: none, Erased: maps.Clone(none)}
	for _, change := range changes {
		change(&r)
	}
	return outcome{Rounds: []round{r}}
}

func kinds(differences []difference) string {
	var all []string
	for _, d := range differences {
		all = append(all, d.kind)
	}
	return strings.Join(all, ", ")
}

func losesOne(r *round) { r.Lost[someStream] = loss{1, 90} }

func TestDifferenceNamesTheReference(t *testing.T) {
	for controller, want := range map[string]string{"": " under Kafka's controller", "another": " under another"} {
		reference := goodOutcome()
		reference.controller = controller
		if got := goodOutcome(losesOne).worseThan(reference); len(got) != 1 || !strings.HasSuffix(got[0].text, want) {
			t.Errorf("got %v, want one difference that ends with %q", got, want)
		}
	}
}

func TestEveryDifferenceIsNoticed(t *testing.T) {
	for i, c := range []struct {
		want  string
		spoil func(*round)
	}{
		{"lost acks=all", losesOne},
		{"lost acks=all", func(r *round) { r.Lost[someStream] = loss{1, 200} }},
		{"lost acks=1", func(r *round) { r.Lost[hastyStream] = loss{inFlight + 1, 90} }},
		{"", func(r *round) { r.Lost[hastyStream] = loss{inFlight, 90} }},
		{"on no disk acks=all", func(r *round) { r.Erased[someStream] = loss{1, 90} }},
		{"pause", func(r *round) { r.Pauses[someStream] += pauseAllowance + beat }},
		{"", func(r *round) { r.Pauses[someStream], r.Grace = pauseAllowance+time.Minute, time.Minute }},
		{"unhealed", func(r *round) { r.Unhealed = []string{"an ISR"} }},
		{"left over", func(r *round) { r.Leftovers = []string{"a folder"} }},
		{"offline", func(r *round) { r.Checks[0].Writable-- }},
		{"offline", func(r *round) { r.Checks[0].Creates = false }},
		{"slow", func(r *round) { r.Checks[0].Took = allowance + time.Millisecond }},
	} {
		if got := kinds(goodOutcome(c.spoil).worseThan(goodOutcome())); got != c.want {
			t.Errorf("case %d is worse in %q, want %q", i, got, c.want)
		}
		if got := kinds(goodOutcome().worseThan(goodOutcome(c.spoil))); got != "" {
			t.Errorf("with case %d as the reference, a good play is worse in %q", i, got)
		}
	}
}

func TestWhatTheOperatorOrTheReferenceHasChosenIsNoDifference(t *testing.T) {
	elects := func(r *round) {
		r.Unclean = []kafka.TopicPartition{somePartition}
		r.Obeyed = r.Unclean
	}
	loses := func(s stream) func(*round) { return func(r *round) { r.Lost[s] = loss{30, 90} } }
	erases := func(r *round) { r.Erased[someStream] = loss{1, 90} }
	pauses := func(r *round) { r.Pauses[someStream] = time.Minute }
	then := func(first, second outcome) outcome { return outcome{Rounds: append(first.Rounds, second.Rounds...)} }
	for i, c := range []struct {
		ours, theirs outcome
		want         string
	}{
		{goodOutcome(losesOne, erases, elects), goodOutcome(), ""},
		{goodOutcome(losesOne, elects), goodOutcome(elects), "lost acks=all"},
		{goodOutcome(loses(otherStream), elects), goodOutcome(), "lost acks=all"},
		{then(goodOutcome(elects), goodOutcome(erases)), then(goodOutcome(), goodOutcome()), "on no disk acks=all"},
		{goodOutcome(pauses, elects), goodOutcome(), "pause"},
		{goodOutcome(pauses), goodOutcome(loses(someStream)), ""},
		{goodOutcome(pauses), goodOutcome(loses(hastyStream)), "pause"},
		{goodOutcome(pauses), goodOutcome(loses(otherStream)), "pause"},
		{goodOutcome(pauses, loses(someStream)), goodOutcome(loses(someStream)), "pause"},
		{goodOutcome(losesOne), goodOutcome(loses(otherStream)), "lost acks=all"},
	} {
		if got := kinds(c.ours.worseThan(c.theirs)); got != c.want {
			t.Errorf("case %d is worse in %q, want %q", i, got, c.want)
		}
	}
}

func TestAPromiseIsTheLimitEvenIfTheReferenceBreaksIt(t *testing.T) {
	for want, spoil := range map[string]func(*round){
		"unhealed":  func(r *round) { r.Whole, r.Unhealed = true, []string{"an ISR"} },
		"left over": func(r *round) { r.Tidy, r.Leftovers = true, []string{"a folder"} },
		"deleted":   func(r *round) { r.Deleted = []string{"a folder"} },
		"role":      func(r *round) { r.RoleExpected, r.Controller = true, 1 },

		"lost acks=all":       func(r *round) { r.Unexplained = []unexplained{{partition: somePartition, lost: 1}} },
		"on no disk acks=all": func(r *round) { r.Unexplained = []unexplained{{partition: somePartition, erased: 1}} },
	} {
		v := judge(threeBrokers, emulatedSchedule(threeBrokers), func(_ script, casts ...cast) []outcome {
			return slices.Repeat([]outcome{goodOutcome(spoil)}, len(casts))
		})
		if got := kinds(v.differences); got != want || !v.breaksPromise() {
			t.Errorf("the differences are %v, want the broken promise %q", v.differences, want)
		}
	}
}

func TestADifferenceCountsOnlyAgainstEveryReferenceAndIfItRepeats(t *testing.T) {
	for name, c := range map[string]struct {
		loses func(cast) bool
		want  string
		plays int
	}{
		"nobody loses":             {func(cast) bool { return false }, "", 2},
		"ours always loses":        {func(c cast) bool { return c.ours }, "lost acks=all", 16},
		"ours loses once":          {func(c cast) bool { return c.ours && c.chance == 0 }, "", 6},
		"so does another favorite": {func(c cast) bool { return c.ours || c.favorite == 3 }, "", 4},
	} {
		v := judge(threeBrokers, emulatedSchedule(threeBrokers), func(_ script, casts ...cast) (outcomes []outcome) {
			for _, who := range casts {
				o := goodOutcome()
				if c.loses(who) {
					losesOne(&o.Rounds[0])
				}
				outcomes = append(outcomes, o)
			}
			return outcomes
		})
		if got := kinds(v.differences); got != c.want || v.plays != c.plays {
			t.Errorf("%s: %q after %d plays, want %q after %d", name, got, v.plays, c.want, c.plays)
		}
	}
}

// Under any controller, the last member of an ISR leads even with an empty disk, and a leader that has lost its session
// goes on taking records with acks=1.
func TestLossesAndPausesAreMeasured(t *testing.T) {
	s := script{Kafka: "3.9.1", Brokers: 2, Steps: "topic orders 1,2\nwrite 9\nkill 2\nkill 1\nwipe 1\nstart 1 2\nnext\ntraffic\ncut 1 zk\npause 30\nmend 1 zk"}
	o := playEmulated(t, s, cast{favorite: 2}, nil)
	if len(o.Rounds) != 2 {
		t.Fatalf("abandoned %s", o.Abandoned)
	}
	if r := o.Rounds[0]; r.Lost.total(acksAll).Gone != 10 || r.Erased.total(acksAll).Gone != 10 {
		t.Errorf("the empty leader: %v; want 10 records lost and on no disk", r)
	}
	if r := o.Rounds[1]; r.Lost.total(acksAll).Gone != 0 || r.Lost.total(acksOne).Gone < 20 || r.Pauses[someStream] <= beat {
		t.Errorf("the old leader: %v; want a pause with acks=all, and at least 20 records lost with acks=1 alone", r)
	}
}

func TestAPlayThatSendsTooMuchIsAbandoned(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		s, c := script{Kafka: "3.9.1", Brokers: 2, Steps: "topic orders 1,2\ntraffic\npause 60"}, cast{ours: true, favorite: 1}
		site := newEmulatedSite(t, s, c, nil)
		site.network.change(func() { site.network.budget = 800 })
		if o := perform(s, c, site, nil); !strings.Contains(o.Abandoned, "in a loop") {
			t.Errorf("the play ended with %+v", o)
		}
	})
}

func TestAHeldLinkDelaysAndACutOneCloses(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		n := newNetwork(100, false, func(_, _ party) time.Duration { return 0 })
		set := func(state linkState) { n.change(func() { n.links[linkOf(1, 2)] = state }) }
		l, _ := n.listen(2, "two")
		dial := func() (net.Conn, error) { return n.dialer(1, false)(context.Background(), "tcp", "two") }
		read := func(c net.Conn) (string, error) {
			_ = c.SetDeadline(time.Now().Add(time.Minute))
			data, err := io.ReadAll(c)
			return string(data), err
		}
		client, _ := dial()
		server, _ := l.Accept()
		set(held)
		_, _ = client.Write([]byte("late"))
		client.Close()
		if got, err := read(server); got != "" || err == nil {
			t.Errorf("a held link gave %q and %v, want a timeout", got, err)
		}
		set(open)
		if got, err := read(server); got != "late" || err != nil {
			t.Errorf("the mended link gave %q and %v", got, err)
		}
		client, _ = dial()
		set(cut)
		if _, err := read(client); err == nil {
			t.Error("a connection outlived the cut")
		}
		if _, err := dial(); err == nil {
			t.Error("a cut link takes connections")
		}
	})
}

func TestAPrintedScriptCanBeRead(t *testing.T) {
	s := generate(1, false)
	var read []script
	if err := yaml.Unmarshal([]byte(s.String()), &read); err != nil || len(read) != 1 || !reflect.DeepEqual(read[0], s) {
		t.Errorf("%v was read as %v: %v", s, read, err)
	}
}

func TestShrinkingKeepsWhatTheDifferenceNeeds(t *testing.T) {
	s := script{Steps: "topic orders 1,2\ntraffic\nhang 1\nwake 1\nnext\ncrash 2\ncut 1 zk\npause 3\nstart 2\nmend 1 zk\nnext\ndepose\n"}
	judge := func(s script) (v verdict) {
		v.ours.Rounds = []round{{Whole: s.count("cut") == s.count("mend")}}
		if s.count("cut") > 0 {
			v.differences = []difference{{round: 2, kind: "pause"}}
		}
		return v
	}
	if got, _ := shrink(s, judge(s), judge); got.Steps != "topic orders 1,2\ntraffic\ncut 1 zk\nmend 1 zk\n" {
		t.Errorf("shrunk to:\n%s", got.Steps)
	}
}
