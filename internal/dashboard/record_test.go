package dashboard_test

import (
	"fmt"
	"net/http"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"github.com/zkcontroller/zkcontroller/internal/dashboard"
	"github.com/zkcontroller/zkcontroller/internal/inspect/playback"
	"github.com/zkcontroller/zkcontroller/internal/node/cluster"
)

// recordStory runs a cluster through some faults. It returns the record, and the maps that the live dashboard showed.
func recordStory(t *testing.T) (record string, maps []string) {
	file := filepath.Join(t.TempDir(), "events.jsonl")
	d := startDev(t, func(o *cluster.ClusterOptions) { o.Record = file })
	maps = []string{healthyOrders, "orders-0 1 [1 2]; orders-1 2 [2]", healthyOrders, "orders-0 1 [1]; orders-1 3 [3]"}
	d.fault("kill", 3)
	d.awaitMap(maps[1])
	d.fault("restart", 3)
	d.awaitMap(maps[2])
	d.fault("kill", 2)
	d.awaitMap(maps[3])
	must(t, d.parts.Close())
	data, err := os.ReadFile(file)
	must(t, err)
	return string(data), maps
}

func play(t *testing.T, record string) site {
	file := filepath.Join(t.TempDir(), "events.jsonl")
	must(t, os.WriteFile(file, []byte(record), 0o600))
	r, err := playback.Open(t.Context(), []string{file})
	must(t, err)
	return serve(t, dashboard.Options{Source: dashboard.Recorded(r), Events: r.Events(), Notes: r.Notes})
}

// drawnMap returns what the cells of a page show, in the form of mapAt.
func drawnMap(page *element) string {
	var rows []string
	brokers := page.one("#map").one("thead").all("th")
	for _, tr := range page.one("#map").one("tbody").all("tr") {
		leader, isr := "-1", []string{}
		for i, td := range tr.all("td") {
			id, classes := strings.Fields(brokers[i+1].text())[1], strings.Fields(td.one("span").attrs["class"])
			if slices.Contains(classes, "leader") {
				leader = id
			}
			if slices.Contains(classes, "leader") || slices.Contains(classes, "isr") {
				isr = append(isr, id)
			}
		}
		rows = append(rows, fmt.Sprint(tr.attrs["data-key"], " ", leader, " ", isr))
	}
	return strings.Join(rows, "; ")
}

// steps returns the map at each step of a record.
func (s site) steps() (maps []string) {
	for n := range s.cluster().Steps {
		maps = append(maps, s.mapAt(fmt.Sprint("step=", n+1)))
	}
	return maps
}

func TestStepsOfARecord(t *testing.T) {
	record, want := recordStory(t)
	s := play(t, record)
	steps := s.steps()
	var drawn []string
	for next := "/?step=1"; next != "" && len(drawn) <= len(steps); {
		page := s.page(next)
		drawn, next = append(drawn, drawnMap(page)), page.one("#slider").next()
		if slider := page.one("#step").attrs; slider["value"] != fmt.Sprint(len(drawn)) || slider["max"] != fmt.Sprint(len(steps)) {
			t.Errorf("at step %d of %d the slider is %v", len(drawn), len(steps), slider)
		}
	}
	// There are further steps between those at which the cluster was at rest.
	for what, got := range map[string][]string{"JSON": steps, "pages": drawn} {
		rest := want
		for _, m := range got {
			if len(rest) > 0 && m == rest[0] {
				rest = rest[1:]
			}
		}
		if len(rest) > 0 || len(got) != len(steps) || got[0] != "" {
			t.Errorf("the %s have the steps %q, want an empty map and then %q", what, got, want)
		}
	}
	for n := len(steps); n > 0; n-- {
		if got := s.mapAt(fmt.Sprint("step=", n)); got != steps[n-1] {
			t.Errorf("backwards, step %d is %q; forwards it was %q", n, got, steps[n-1])
		}
	}
	early := slices.Index(steps, want[0]) + 1
	if lines := s.page(fmt.Sprint("/timeline?partition=orders-1&step=", early)).lines(); len(lines) != 1 {
		t.Errorf("when the topic was new, its timeline had %q", lines)
	}
	s.want(http.StatusOK, "The event log does not contain this topic", "GET /topic/orders", "")
	s.want(http.StatusOK, "does not exist at this step", "GET /topic/orders?step=1", "")
	s.want(http.StatusBadRequest, "step:", fmt.Sprint("GET /?step=", len(steps)+1), "")
	s.want(http.StatusBadRequest, "at:", "GET /api/v1/cluster?at=x", "")
}

func TestDamagedLastLine(t *testing.T) {
	record, _ := recordStory(t)
	whole := play(t, record)
	if notes := whole.cluster().Notes; len(notes) > 0 {
		t.Errorf("the whole record has the notes %q", notes)
	}
	lines := strings.SplitAfter(strings.TrimSuffix(record, "\n"), "\n")
	last := lines[len(lines)-1]
	for name, damage := range map[string]string{"cut": last[:len(last)/2], "cut and ended": last[:len(last)/2] + "\n", "zeros": "\x00\x00\x00\x00"} {
		s := play(t, record+damage)
		type extent struct{ Last int }
		if got, want := s.steps(), whole.steps(); !slices.Equal(got, want) || fetch[extent](s, "/api/v1/events") != fetch[extent](whole, "/api/v1/events") {
			t.Errorf("%s: events are missing, or the steps %q are not %q", name, got, want)
		}
		notes := s.cluster().Notes
		if len(notes) != 1 || !strings.Contains(notes[0], fmt.Sprint(len(lines)+1)) || !strings.Contains(s.page("/").one("#banners").text(), notes[0][1:]) {
			t.Errorf("%s: want a note about line %d in JSON and on the page, got %q", name, len(lines)+1, notes)
		}
	}
}
