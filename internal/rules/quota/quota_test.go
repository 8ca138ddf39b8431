package quota

import (
	"testing"
	"time"
)

var start = time.Date(2024, 1, 1, 0, 0, 0, 0, time.UTC)

func after(millis int) time.Time { return start.Add(time.Duration(millis) * time.Millisecond) }

func TestRateDelay(t *testing.T) {
	type use struct {
		at     int // ms
		amount float64
	}
	var steady []use
	for s := range 10 {
		steady = append(steady, use{1000 * s, 400})
	}
	for name, c := range map[string]struct {
		window Window
		uses   []use
		bound  float64
		want   time.Duration
	}{
		"at the bound":                    {Window{}, []use{{0, 5000}}, 500, 0},
		"a first burst":                   {Window{}, []use{{0, 6000}}, 500, 2 * time.Second},
		"the started period counts":       {Window{}, []use{{0, 1}, {300, 5999}}, 500, 1700 * time.Millisecond},
		"a burst after a steady rate":     {Window{}, append(steady, use{10_500, 2300}), 500, 2100 * time.Millisecond},
		"a sample that reaches in counts": {Window{}, []use{{0, 3000}, {900, 3000}, {11_500, 0}}, 500, 500 * time.Millisecond},
		"one that has left does not":      {Window{}, []use{{0, 3000}, {900, 3000}, {11_900, 5000}}, 500, 0},
		"an amount taken back":            {Window{}, []use{{0, 9000}, {0, -9000}, {0, 5500}}, 500, time.Second},
		"another window":                  {Window{Samples: 3, Seconds: 2}, []use{{0, 3000}}, 500, 2 * time.Second},
		"a single sample":                 {Window{Samples: 1}, []use{{0, 500}}, 500, 999 * time.Millisecond},
		"more than the protocol can say":  {Window{}, []use{{0, 1e9}}, 1, MaxDelay},
		"a bound of 0":                    {Window{}, []use{{0, 1}}, 0, MaxDelay},
		"a negative bound":                {Window{}, []use{{0, 1}}, -1, 0},
	} {
		var r Rate
		for _, u := range c.uses {
			r.Record(c.window, after(u.at), u.amount)
		}
		if got := r.Delay(c.window, after(c.uses[len(c.uses)-1].at), c.bound); got != c.want {
			t.Errorf("%s: %v, want %v", name, got, c.want)
		}
	}
}

// A client that waits as long as it is told gets its quota, and the rate's memory stays bounded.
func TestObedientClientGetsItsQuota(t *testing.T) {
	var r Rate
	now, sent := start, 0.0
	for now.Before(after(1_000_000)) {
		r.Record(Window{}, now, 100)
		now, sent = now.Add(time.Millisecond+r.Delay(Window{}, now, 1000)), sent+100
	}
	if sent < 950_000 || sent > 1_050_000 || len(r.samples) != 12 {
		t.Errorf("%v bytes in 1000 s with %d samples, want about a million with 12", sent, len(r.samples))
	}
}

func TestBucket(t *testing.T) {
	var b Bucket
	for _, step := range []struct {
		at   int
		take float64
		debt time.Duration
	}{{0, 22, 0}, {0, 5, 2500 * time.Millisecond}, {1000, 0, 1500 * time.Millisecond}, {2500, 0, 0}, {900_000, 23, 500 * time.Millisecond}, {900_000, -100, 0}, {900_000, 24, time.Second}} {
		b.Take(Window{}, after(step.at), 2, step.take)
		if debt, overdrawn := b.Debt(Window{}, after(step.at), 2); debt != step.debt || overdrawn != (debt > 0) {
			t.Errorf("%+v: a debt of %v, overdrawn: %v", step, debt, overdrawn)
		}
	}
}

func TestThrottle(t *testing.T) {
	var th Throttle
	if th.Record(start, 1<<30); th.Exceeded(start) {
		t.Error("the zero value has a limit")
	}
	th.Set(Limit{BytesPerSecond: 1000})
	for _, step := range []struct {
		at, bytes int
		exceeded  bool
	}{{0, 1000, false}, {0, 2000, true}, {2999, 0, true}, {3000, 0, false}, {3000, 1 << 20, true}, {13_999, 0, true}, {14_000, 0, false}} {
		if th.Record(after(step.at), step.bytes); th.Exceeded(after(step.at)) != step.exceeded {
			t.Errorf("%+v: the opposite", step)
		}
	}
}

func TestParseReplicas(t *testing.T) {
	for list, want := range map[string]struct {
		has [3]bool
		bad bool
	}{
		"": {}, " * ": {has: [3]bool{true, true, true}}, "0:7, 1:8,2:7,": {has: [3]bool{true, false, true}},
		"0,1:7,2:x,-2:7,*,99999999999:7": {has: [3]bool{false, true, false}, bad: true},
	} {
		r, err := ParseReplicas(list, 7)
		if has := [3]bool{r.Has(0), r.Has(1), r.Has(2)}; has != want.has || (err != nil) != want.bad {
			t.Errorf("%q: %v, %v; want %+v", list, has, err, want)
		}
	}
}

// Each quota hides all that follow it.
func TestPrecedenceAndSharing(t *testing.T) {
	u, c := Named("u"), Named("c")
	both, user, client := Entity{User: u, Client: c}, Entity{User: u}, Entity{Client: c}
	levels := []struct{ set, owner Entity }{
		{both, both}, {Entity{User: u, Client: Default()}, both}, {user, user},
		{Entity{User: Default(), Client: c}, both}, {Entity{User: Default(), Client: Default()}, both}, {Entity{User: Default()}, user},
		{client, client}, {Entity{Client: Default()}, client},
	}
	var table Table
	table.Set(Fetch, both, -1)
	table.Set(Produce, Entity{User: Named("<default>")}, -1)
	if s, ok := table.OfClient(Produce, "u", "c"); ok {
		t.Errorf("another's quota applies: %+v", s)
	}
	for i := len(levels) - 1; i >= 0; i-- {
		table.Set(Produce, levels[i].set, float64(i))
		if got, _ := table.OfClient(Produce, "u", "c"); got != (Share{Produce, levels[i].owner, float64(i)}) {
			t.Errorf("level %d: %+v", i, got)
		}
	}
	if got, _ := table.OfClient(Produce, "u", ""); got != (Share{Produce, user, 2}) {
		t.Errorf("without a client id: %+v, want the user's quota", got)
	}
}
