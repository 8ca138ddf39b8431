package dashboard

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"html/template"
	"net/http"
	"sort"
	"strings"
	"sync"
	"time"
	"unicode"
	"unicode/utf8"

	"github.com/zkcontroller/zkcontroller/internal/base/humanize"
	"github.com/zkcontroller/zkcontroller/internal/base/logging"
	"github.com/zkcontroller/zkcontroller/internal/dashboard/actions"
	"github.com/zkcontroller/zkcontroller/internal/inspect/playback"
	"github.com/zkcontroller/zkcontroller/internal/inspect/timeline"
	"github.com/zkcontroller/zkcontroller/internal/tools/doctor"
	"github.com/zkcontroller/zkcontroller/kafka"
)

// templates are parsed for the first page, so that no other command starts more slowly.
var templates = sync.OnceValue(parseTemplates)

func parseTemplates() *template.Template {
	return template.Must(template.New("").Funcs(template.FuncMap{
		"clock": clock, "span": span, "sentence": sentence, "counted": humanize.Counted, "ids": humanize.BrokerList[kafka.BrokerID], "join": strings.Join, "split": strings.Split,
		"brokers": timeline.BrokersText, "list": humanize.List[kafka.BrokerID], "throttleAdvice": doctor.ThrottleAdvice,
		"addressed": timeline.AddressedRemedy,
		"pieces":    pieces, "phrases": phrases, "static": staticPath, "icon": icon, "inc": func(n int) int { return n + 1 },
	}).ParseFS(web, "web/*.html"))
}

// page is the answer to a request for HTML.
type page struct {
	Title    string
	Section  string // the entry of the navigation
	Large    bool   // it is painted first; see large.js
	template string
	view     any // its type is listed in templates_test.go
	status   int
	still    bool // it does not follow the cluster
}

// frame is what surrounds every page.
type frame struct {
	links
	*page
	Body    template.HTML // the result of the page's own template
	Source  string
	Live    bool
	Acts    bool
	Groups  bool
	Loading bool
	Lost    time.Time
	Why     error
	Notes   []string
	Slider  *slider
	Story   *actions.Progress
}

// slider chooses a moment of a record.
type slider struct {
	Step, Steps    int
	Time           time.Time
	Path           string
	Keep           map[string][]string // the page's other parameters
	Previous, Next string
	Marks          []int // the steps at which partitions lost their leader
}

// rendering is a page as it is sent.
type rendering struct {
	status int
	html   []byte
	err    error
}

// html serves a page. A handler that returns neither page nor error has answered by itself.
func (s *Server) html(handle func(*request) (*page, error)) http.HandlerFunc {
	return func(w http.ResponseWriter, r *http.Request) {
		defer s.audience.join()()
		var out *rendering
		if r.Method == http.MethodGet && r.Header.Get(refreshHeader) != "" {
			r = r.WithContext(context.WithoutCancel(r.Context())) // others may wait for this page
			out = s.beats.shared(r.URL.RequestURI()+" "+r.Header.Get(followsHeader), func() *rendering { return s.render(w, r, handle) })
		} else {
			out = s.render(w, r, handle)
		}
		switch {
		case out == nil:
		case out.err != nil:
			http.Error(w, out.err.Error(), http.StatusInternalServerError)
		default:
			w.Header().Set("Content-Type", "text/html; charset=utf-8")
			w.WriteHeader(out.status)
			_, _ = w.Write(out.html) // the client is gone if this fails
		}
	}
}

func (s *Server) render(w http.ResponseWriter, r *http.Request, handle func(*request) (*page, error)) *rendering {
	q, err := s.newRequest(w, r)
	var p *page
	if err == nil {
		p, err = handle(q)
	}
	switch {
	case errors.Is(err, errLoading):
		p = &page{Title: "Reading the cluster", template: "loading"}
	case err != nil:
		p = &page{Title: http.StatusText(statusOf(err)), template: "failure", view: err.Error(), status: statusOf(err), still: r.Method == http.MethodPost}
	case p == nil:
		return nil
	}
	f, began := s.frame(q, p), time.Now()
	var body, whole bytes.Buffer
	if err = templates().ExecuteTemplate(&body, p.template, p.view); err == nil {
		f.Body = template.HTML(body.String())
		err = templates().ExecuteTemplate(&whole, "frame", f)
	}
	if err != nil {
		if _, logged := s.failures.LoadOrStore(err.Error(), true); !logged {
			logging.OrDiscard(s.o.Log).WithError(err).WithField("page", r.URL.RequestURI()).Error("the dashboard cannot show a page; please report this bug")
		}
	}
	s.beats.rendered(time.Since(began))
	return &rendering{max(p.status, http.StatusOK), printable(whole.Bytes()), err}
}

func (s *Server) frame(q *request, p *page) frame {
	f := frame{links: q.links, page: p, Source: s.o.Title, Live: s.o.Source.Changed() != nil && !p.still, Acts: s.o.Actions != nil,
		Groups: s.o.Contents != nil, Loading: p.template == "loading"}
	if s.o.Notes != nil {
		f.Notes = s.o.Notes()
	}
	if steps := s.o.Source.Steps(); steps != nil {
		f.Slider = newSlider(q, steps)
		for _, l := range s.chronicle.Losses() {
			f.Slider.Marks = append(f.Slider.Marks, stepAt(steps, l.RingSeq))
		}
		return f
	}
	q.patience = 0
	_ = s.look(q, func(v sight) error { f.Lost, f.Why = v.lost, v.err; return nil }) // the page itself tells if there is no cluster
	if f.Acts && p.Section != "stories" {
		if story, ok := s.o.Actions.Progress(); ok && !story.Finished {
			f.Story = &story
		}
	}
	return f
}

// stepAt returns the number, from 1, of the step that an event belongs to.
func stepAt(steps []playback.Step, seq uint64) int {
	return max(sort.Search(len(steps), func(i int) bool { return steps[i].Seq > seq }), 1)
}

func newSlider(q *request, steps []playback.Step) *slider {
	n := stepAt(steps, q.at)
	s := &slider{Step: n, Steps: len(steps), Time: steps[n-1].Time, Path: links{}.To(q.URL.Path), Keep: q.URL.Query()}
	delete(s.Keep, "step")
	delete(s.Keep, "at")
	if n > 1 {
		s.Previous = q.same("at", "", "step", n-1)
	}
	if n < len(steps) {
		s.Next = q.same("at", "", "step", n+1)
	}
	return s
}

// clock returns a time in UTC, which the script rewrites in the reader's zone.
func clock(t time.Time) template.HTML {
	t = t.UTC()
	layout := time.DateTime
	if time.Now().UTC().Format(time.DateOnly) == t.Format(time.DateOnly) {
		layout = time.TimeOnly
	}
	return template.HTML(fmt.Sprintf(`<time datetime="%s" title="%s UTC">%s UTC</time>`,
		t.Format("2006-01-02T15:04:05.000Z"), t.Format(time.DateTime+".000"), t.Format(layout)))
}

// span returns the time between two others, such as "3 min 20 s".
func span(from, to time.Time) string {
	switch d := max(to.Sub(from), 0); {
	case d < time.Second:
		return fmt.Sprintf("%d ms", d.Milliseconds())
	case d < time.Minute:
		return fmt.Sprintf("%.1f s", d.Seconds())
	case d < time.Hour:
		return fmt.Sprintf("%d min %d s", d/time.Minute, d%time.Minute/time.Second)
	default:
		return fmt.Sprintf("%d h %d min", d/time.Hour, d%time.Hour/time.Minute)
	}
}

func sentence(text string) string {
	first, size := utf8.DecodeRuneInString(text)
	if !unicode.IsLower(first) {
		return text
	}
	return string(unicode.ToUpper(first)) + text[size:]
}

func missingPage(q *request) (*page, error) {
	return &page{Title: "No such page", template: "missing", view: q.URL.Path, status: http.StatusNotFound, still: true}, nil
}

func (s *Server) helpPage(q *request) (*page, error) {
	return &page{Title: "Terms and keys", Section: "help", template: "help", view: s.o.Actions != nil}, nil
}
