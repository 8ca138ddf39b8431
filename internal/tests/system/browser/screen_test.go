package browser

import (
	"cmp"
	_ "embed"
	"slices"
	"strings"

	"github.com/chromedp/chromedp"
)

//go:embed testdata/screen.js
var screenScript string

// screen is what a reader sees of the cluster at one moment.
type screen struct {
	Health, Load string
	Now          string // the sentence of the drawing
	Brokers      int    // in the drawing
	Controller   int    // the broker with that tag
	Dead         []int  // columns of the map
	Rows         []row
	Lines        []line // of the timeline, newest first
}

type row struct {
	Name, Condition string
	Cells           map[int]cell // by broker
}

type cell struct {
	Role        string // its classes, such as "isr" or "out+adding"
	End, Behind int
	Fill        float64 // of its bar, as drawn, from 0 to 1
}

type line struct{ Key, Says string }

// sees waits for a screen and returns it.
func (p *tab) sees(what string, is func(screen) bool) screen {
	p.t.Helper()
	var s screen
	var err error
	if !eventually(func() bool {
		s, err = try(p, chromedp.Evaluate[screen](screenScript))
		return err == nil && is(s)
	}) {
		p.t.Fatalf("never seen: %s (last error: %v); the screen has %+v", what, err, s)
	}
	return s
}

// seesRoles waits for the roles of the brokers 1, 2 and 3 in a partition.
func (p *tab) seesRoles(partition, roles string) screen {
	p.t.Helper()
	return p.sees(partition+" as "+roles, func(s screen) bool { return s.row(partition).roles(1, 2, 3) == roles })
}

// seesWell waits until partitions are all there and in sync, by the map and by the line of health.
func (p *tab) seesWell(partitions int) screen {
	p.t.Helper()
	return p.sees("a well cluster", func(s screen) bool {
		return len(s.Rows) == partitions && strings.Contains(s.Health, "led and in sync") && s.every(func(r row) bool {
			return len(r.with("leader")) == 1 && len(r.with("isr")) == len(r.Cells)-1
		})
	})
}

func (s screen) row(name string) row {
	if i := slices.IndexFunc(s.Rows, func(r row) bool { return r.Name == name }); i >= 0 {
		return s.Rows[i]
	}
	return row{}
}

func (s screen) every(is func(row) bool) bool {
	return !slices.ContainsFunc(s.Rows, func(r row) bool { return !is(r) })
}

// saying returns the lines of the timeline that have all the phrases.
func (s screen) saying(phrases ...string) []line {
	return slices.DeleteFunc(slices.Clone(s.Lines), func(l line) bool {
		return slices.ContainsFunc(phrases, func(phrase string) bool { return !strings.Contains(strings.ToLower(l.Says), strings.ToLower(phrase)) })
	})
}

func (s screen) says(phrases ...string) bool { return len(s.saying(phrases...)) > 0 }

// roles returns the cells of brokers in a form such as "leader isr -".
func (r row) roles(brokers ...int) string {
	var roles []string
	for _, id := range brokers {
		roles = append(roles, cmp.Or(r.Cells[id].Role, "-"))
	}
	return strings.Join(roles, " ")
}

// with returns the brokers that have a role.
func (r row) with(role string) (brokers []int) {
	for id, c := range r.Cells {
		if c.Role == role {
			brokers = append(brokers, id)
		}
	}
	return brokers
}
