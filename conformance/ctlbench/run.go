package main

import (
	"cmp"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"runtime"
	"strconv"
	"strings"
	"time"
)

// run.go: from an empty directory to Results.

// runOnTree builds the tree of the first workload, starts the controller on it and measures
// the workloads in turn. It stops after the first figure that is refused.
func runOnTree(cfg Config, scale float64, c Controller, wls ...Workload) (results []Result) {
	r := &Rig{cfg: cfg, wl: wls[0], scale: scale, w: wls[0].build(scale), isKafka: c.Spec == "kafka"}
	defer r.cleanup()
	common := Result{Controller: cmp.Or(cfg.Label, c.Spec), Scale: scale, Warm: cfg.Warm, Brokers: r.w.B,
		Turn: cfg.Turn, Ensemble: cfg.Ensemble, DelayMs: cfg.Delay.Seconds() * 1000, Topics: len(r.w.Topics), Partitions: r.w.N(), Cores: runtime.NumCPU()}
	if r.isKafka {
		common.InFlight = c.InFlight
	}
	judge := r.judge
	if cfg.Level {
		judge = r.judgeWhenLevel
	}
	for i, wl := range wls {
		res := common
		r.wl, res.Workload, res.Title, res.Load = wl, wl.ID, wl.Title, loadAvg()
		if i > 0 || res.attempt(func() error { return r.setUp(c, &res) }) {
			res.Valid = res.attempt(func() error { return judge(&res) })
		}
		res.LoadAfter = loadAvg()
		results = append(results, res)
		if !res.Valid {
			r.logf("refused: %v (controller output in %s)", res.Why, cfg.Dir)
			r.cfg.Keep = cfg.Keep || cfg.Verbose
			break
		}
	}
	return results
}

// refuse notes why the figure does not count.
func (res *Result) refuse(f string, a ...any) {
	if len(res.Why) < 8 {
		res.Why = append(res.Why, fmt.Sprintf(f, a...))
	}
}

// attempt runs a step and reports whether the figure still counts.
func (res *Result) attempt(step func() error) (ok bool) {
	defer func() {
		if e := recover(); e != nil {
			res.refuse("%v", e)
		}
	}()
	if err := step(); err != nil {
		res.refuse("%v", err)
	}
	return len(res.Why) == 0
}

// setUp starts ZooKeeper, the sinks and the controller, and warms them.
func (r *Rig) setUp(c Controller, res *Result) (err error) {
	cfg := r.cfg
	os.RemoveAll(cfg.Dir)
	fresh, err := r.openZooKeeper()
	if err != nil {
		return err
	}
	t := time.Now()
	if err = r.w.fill(r.z); err != nil {
		return err
	}
	res.FillS = time.Since(t).Seconds()
	if fresh {
		if err = r.warmZooKeeper(cfg.ZKWarm); err != nil {
			return fmt.Errorf("warming ZooKeeper: %w", err)
		}
	}
	r.logf("filled %d partitions in %.1fs", r.w.N(), res.FillS)
	if r.sinks, err = startSinks(r.w, r.zkAddr, cfg.Port+100, fmt.Sprintf("127.0.0.1:%d", cfg.Port+10), cfg.Profile, c.SinkTLS, cfg.Delay); err != nil {
		return err
	}
	r.sinks.steps = cfg.Steps
	if r.wl.gone {
		r.z.OnEvent = func(typ int32, path string) { r.mu.Lock(); r.gone = time.Now(); r.mu.Unlock() }
		if err = errors.Join(r.z.AddWatch("/admin/delete_topics", false), r.z.AddWatch("/brokers/topics", false)); err != nil {
			return err
		}
	}
	if res.Cold, err = r.coldStart(c); err != nil {
		return fmt.Errorf("cold start: %w", err)
	}
	for i := range cfg.Warm {
		if err := r.warm(i); err != nil {
			res.Notes = append(res.Notes, "warm-up: "+err.Error())
		}
	}
	return nil
}

// coldStart lets a fresh process take over the full tree.
func (r *Rig) coldStart(c Controller) (cold *Span, err error) {
	cfg, zk := r.cfg, r.zkAddr
	if cfg.Relay {
		zk = fmt.Sprintf("127.0.0.1:%d", cfg.Port+2)
		if r.relay, err = startRelay(zk, r.zkAddr, cfg.Delay, cfg.Trace); err != nil {
			return nil, err
		}
	}
	p := newPhase(r.w)
	armAll(r, p)
	cold, t0, err := r.measure(p, false, func() (_ time.Time, err error) {
		floor := []string{"--workload", r.wl.ID, "--scale", fmt.Sprint(r.scale), "--zk", zk, "--port", strconv.Itoa(cfg.Port + 10), "--sinkbase", strconv.Itoa(cfg.Port + 100)}
		if r.ctl, err = c.start(filepath.Join(cfg.Dir, "ctl"), zk, 1000, cfg.Port+10, floor); err != nil {
			return time.Time{}, err
		}
		for end := time.Now().Add(cfg.Timeout); time.Now().Before(end) && r.ctl.alive(); time.Sleep(5 * time.Millisecond) {
			if ok, st, err := r.z.Exists("/controller", false); err == nil && ok {
				return time.UnixMilli(st.Ctime), nil
			}
		}
		return time.Time{}, errors.New("no controller created /controller")
	})
	if err != nil {
		return nil, errors.Join(err, p.noted())
	}
	cold.APIMs, cold.WallMs, cold.PartsPerSec = 0, cold.SinksMs, 0
	r.countTrips(cold, t0)
	r.logf("cold start: %.0f ms to the last sink, %.1f s CPU, %d ZooKeeper packets", cold.WallMs, cold.CPU, cold.ZKPackets)
	return cold, nil
}

// judge measures the workload, then checks the tree and what the sinks believe.
func (r *Rig) judge(res *Result) error {
	wl := r.wl
	if wl.prepare != nil {
		if err := wl.prepare(r); err != nil {
			return fmt.Errorf("prepare: %w", err)
		}
		r.settle()
	}
	// Everything that is not the trigger happens before the clock starts.
	calls := !wl.isFailover() && wl.ID != "W3"
	if calls {
		r.admin()
	}
	if wl.isFailover() {
		r.watched("/controller")
	}
	r.epoch0 = r.ctlEpoch()
	p := newPhase(r.w)
	wl.arm(r, p)
	zx := zkCounters(r.zkAddr).Zxid
	r.sinks.stale.Store(0)
	run, t0, err := r.measure(p, wl.gone, func() (time.Time, error) { t := time.Now(); return t, wl.trigger(r) })
	if err != nil {
		return errors.Join(err, p.noted())
	}
	if !calls {
		run.APIMs, run.WallMs = 0, run.SinksMs
	}
	res.Run = run
	if requests := r.countTrips(run, t0); r.cfg.Trace {
		printTrace(os.Stderr, requests, p, t0, run)
	}
	tree, err := r.w.read(r.z)
	if err != nil {
		return fmt.Errorf("reading the tree: %w", err)
	}
	wl.check(r, tree, res.refuse)
	affected := wl.affected(r)
	res.Affected = len(affected)
	if first, last := tree.written(affected, zx); first > 0 {
		run.FirstStateMs = float64(first) - float64(t0.UnixMicro())/1000
		run.LastStateMs = float64(last) - float64(t0.UnixMicro())/1000
	}
	r.checkSinks(tree, res.refuse)
	res.Notes = append(append(res.Notes, r.notes...), p.errs...)
	r.notes = nil
	if n := r.sinks.alter.Errors.Swap(0); n > 0 {
		res.Notes = append(res.Notes, fmt.Sprintf("%d ISR changes were refused", n))
	}
	r.logf("wall %.0f ms (sinks %.0f, states %.0f..%.0f, api %.0f, quiet %.0f)  cpu %.2f s  peak %.0f MB  txns %d  packets %d  round trips %d+%d  requests %d  valid %v", run.WallMs, run.SinksMs,
		run.FirstStateMs, run.LastStateMs, run.APIMs, run.QuietMs, run.CPU, run.RSSMB, run.ZKTxns, run.ZKPackets, run.ZKRoundTrips, run.ZKRoundTripsLater, run.ReqTotal, len(res.Why) == 0)
	return nil
}

// written returns the first and last mtime among the partitions written after a zxid, or zeros.
func (t *Tree) written(partitions []int, zxid int64) (first, last int64) {
	for _, q := range partitions {
		st := t.States[q].Stat
		if t.States[q].Missing || st.Mzxid <= zxid {
			continue
		}
		if first == 0 || st.Mtime < first {
			first = st.Mtime
		}
		last = max(last, st.Mtime)
	}
	return first, last
}

// checkSinks compares what the live sinks believe with the tree.
func (r *Rig) checkSinks(tree *Tree, bad func(string, ...any)) {
	wrong := 0
	for s := 1; s <= r.w.B; s++ {
		if s == r.dead || (r.wl.ID == "W2" && s == victim) {
			continue
		}
		for q, told := range r.sinks.all[s].told {
			st := tree.States[q]
			missedDeletion := st.Missing && told.Leader != -2
			sameLeadership := told.Leader == st.Leader && told.LeaderEpoch == st.LeaderEpoch
			outdated := !st.Missing && !sameLeadership
			if missedDeletion || outdated {
				if wrong++; wrong == 1 {
					bad("sink %d believes %s has leader %d epoch %d, the tree says %d %d", s, r.w.path(q), told.Leader, told.LeaderEpoch, st.Leader, st.LeaderEpoch)
				}
			}
		}
	}
	if wrong > 0 {
		bad("%d wrong beliefs at sinks", wrong)
	}
	if n := r.sinks.stale.Load(); n > 0 {
		bad("%d requests carried an old controller or broker epoch", n)
	}
}

// noted returns what the sinks had to complain about, or nil.
func (p *Phase) noted() error {
	p.mu.Lock()
	defer p.mu.Unlock()
	if len(p.errs) == 0 {
		return nil
	}
	return errors.New(strings.Join(p.errs, "; "))
}
