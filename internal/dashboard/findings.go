package dashboard

import (
	"context"
	"reflect"
	"slices"
	"sync"
	"time"

	"github.com/zkcontroller/zkcontroller/internal/base/ctxtime"
	"github.com/zkcontroller/zkcontroller/internal/base/slicesx"
	"github.com/zkcontroller/zkcontroller/internal/dashboard/overview"
	"github.com/zkcontroller/zkcontroller/internal/inspect/mirror"
	"github.com/zkcontroller/zkcontroller/internal/inspect/report"
	"github.com/zkcontroller/zkcontroller/internal/inspect/timeline"
	"github.com/zkcontroller/zkcontroller/internal/inspect/zkmeta"
	"github.com/zkcontroller/zkcontroller/internal/tools/doctor"
	"github.com/zkcontroller/zkcontroller/kafka"
)

// confirmation is how long a finding must last to be shown. Every election passes through states that would be
// faults if they stayed.
const confirmation = time.Second

// findings are the doctor's latest, in the order of its plan.
type findings struct {
	mu    sync.Mutex
	shown []report.Finding
	known bool // the cluster has been examined since the audience came
}

func (f *findings) get() ([]report.Finding, bool) {
	f.mu.Lock()
	defer f.mu.Unlock()
	return f.shown, f.known
}

// set reports whether anything has changed.
func (f *findings) set(shown []report.Finding, known bool) bool {
	f.mu.Lock()
	defer f.mu.Unlock()
	changed := known != f.known || !reflect.DeepEqual(shown, f.shown)
	f.shown, f.known = shown, known
	return changed
}

// examine applies the doctor's rules after every change, in at most a twentieth of the time.
func (s *Server) examine(ctx context.Context) {
	if s.o.Source.Steps() != nil {
		s.findings.set(nil, true) // a record has only the znodes that its controller read; the rest would seem to be missing
		s.derived.raise()
		return
	}
	defer s.findings.set(nil, false)
	defer s.forgetUnnotified()
	var seen seenBrokers
	var notifications overview.Notifications
	var since map[[2]string]time.Time // nil at the first look, which has nothing to wait for
	for {
		changed, applied := s.o.Source.Changed(), s.knowledge.applied.wait()
		var again <-chan time.Time
		all, took, ok := s.judge(ctx, &seen, &notifications)
		if ok {
			var shown []report.Finding
			if shown, since = confirmed(all, since, time.Now()); len(shown) < len(all) {
				again = time.After(confirmation)
			}
			if s.findings.set(shown, true) {
				s.derived.raise()
			}
		}
		select {
		case <-ctx.Done():
		case <-changed:
		case <-applied:
		case <-again:
		}
		// Pages get the processor first, to show the change.
		if ctxtime.Sleep(ctx, max(19*took, 200*time.Millisecond)) != nil {
			return
		}
	}
}

func (s *Server) judge(ctx context.Context, seen *seenBrokers, notifications *overview.Notifications) (all []report.Finding, took time.Duration, ok bool) {
	var options doctor.Options
	if s.o.Connect != nil {
		options.Connect = s.o.Connect()
	}
	live := s.o.Source.Changed() != nil
	if !live {
		options.Source.Kind = "snapshot" // it may be old, so doctor withholds the commands that write
	}
	err := s.o.Source.Look(ctx, 0, func(v mirror.View) {
		if ok = v.Cluster != nil; ok && live {
			s.findUnnotified(ctx, v.Cluster, notifications)
		}
		s.endSearch()
		if ok {
			began := time.Now()
			options.CorrectMinISR = s.knowledge.get().Correction(v.Cluster)
			options.Seen = seen.add(v.Cluster, s.o.Events)
			options.Static = s.o.Statics.CommonFile(v.Cluster)
			all = planned(doctor.CheckLoaded(ctx, v.Cluster, options))
			took = time.Since(began)
		}
	})
	return slices.DeleteFunc(all, func(f report.Finding) bool { return f.Severity == report.Info }), took, ok && err == nil
}

// planned returns a report's findings in the order in which to deal with them. Those without a remedy come last.
func planned(r *doctor.Report) []report.Finding {
	all := slicesx.Map(r.Plan, func(step doctor.Step) report.Finding { return r.Findings[step.Index] })
	return append(all, slicesx.Filter(r.Findings, func(f report.Finding) bool { return len(f.Remedy) == 0 })...)
}

// seenBrokers remembers which brokers have run. A stopped one may leave no trace in ZooKeeper, and
// would then be taken for a mistyped id.
type seenBrokers struct {
	ids  []kafka.BrokerID
	upTo uint64 // the RingSeq of the last event that was read
}

// add returns the brokers seen so far, including those of the cluster and of new events.
func (s *seenBrokers) add(c *zkmeta.Cluster, events *timeline.Ring) []kafka.BrokerID {
	s.ids = append(s.ids, slicesx.Map(c.Brokers, func(b zkmeta.Broker) kafka.BrokerID { return b.ID })...)
	last, _ := events.Extent()
	for e := range events.Back(last) {
		if e.Seq() <= s.upTo {
			break
		}
		s.ids = append(s.ids, e.Head().Left...)
	}
	s.ids, s.upTo = slicesx.SortedSet(s.ids), last
	return s.ids
}

// confirmed returns the findings that have lasted, and since when each of all has been seen.
func confirmed(all []report.Finding, earlier map[[2]string]time.Time, now time.Time) (shown []report.Finding, since map[[2]string]time.Time) {
	since = map[[2]string]time.Time{}
	for _, f := range all {
		key := [2]string{f.Name, f.About}
		first, seen := earlier[key]
		if !seen && earlier != nil {
			first = now
		}
		if since[key] = first; now.Sub(first) >= confirmation {
			shown = append(shown, f)
		}
	}
	return shown, since
}

// awaitFindings returns the findings, and waits if the cluster has not been examined yet.
func (s *Server) awaitFindings(ctx context.Context, patience time.Duration) (shown []report.Finding) {
	s.derived.await(ctx, patience, func() (known bool) { shown, known = s.findings.get(); return known })
	return shown
}
