package main

import (
	"errors"
	"fmt"
	"sync"
	"time"
)

// rolling.go: W8, in which every broker restarts in turn. Each stage waits until the
// sinks have been told its outcome. World.Leader follows the leaders.

func rollingRestart(build func(scale float64) *World) Workload {
	return Workload{build: build, affected: everyone,
		prepare: func(r *Rig) error { // after W3 on the same tree, its victim returns first
			if r.dead == 0 {
				return nil
			}
			id := int32(r.dead)
			r.dead = 0
			return (&roll{Rig: r}).comeBack(id)
		},
		arm: func(*Rig, *Phase) {},
		trigger: func(r *Rig) error {
			whole, x := r.sinks.phase.Load(), &roll{Rig: r}
			defer x.sumUp(whole)
			for id := int32(1); int(id) <= r.w.B; id++ {
				if err := x.restart(id); err != nil {
					return fmt.Errorf("restart of broker %d: %w", id, err)
				}
			}
			return nil
		},
		check: func(r *Rig, t *Tree, bad func(string, ...any)) {
			for q, s := range t.States {
				// Each replica has left the ISR once and entered it once.
				if s.Leader != r.w.Leader[q] || !sameSet(s.ISR, r.w.Reps[q]) || int(s.Stat.Version) < 2*len(s.ISR) {
					bad("%s: leader %d isr %v version %d, wanted leader %d isr %v", r.w.path(q), s.Leader, s.ISR, s.Stat.Version, r.w.Leader[q], r.w.Reps[q])
				}
			}
			if e := r.ctlEpoch(); e != r.epoch0 {
				bad("controller epoch went from %d to %d", r.epoch0, e)
			}
		},
	}
}

// roll is a rolling restart and its stages so far.
type roll struct {
	*Rig
	stages []*Phase
}

// stage arms a phase, acts, and waits for the sinks.
func (r *roll) stage(name string, arm func(*Phase), act func() error) error {
	p := newPhase(r.w)
	arm(p)
	r.stages = append(r.stages, p)
	r.sinks.phase.Store(p)
	err := act()
	if err == nil {
		err = r.wait(p)
	}
	if err != nil {
		return fmt.Errorf("%s: %w", name, err)
	}
	return nil
}

func (r *roll) restart(id int32) error {
	err := r.stage("controlled shutdown", func(p *Phase) { armLost(r.Rig, p, id, true) }, func() error { return r.shutDown(id) })
	if err != nil {
		return err
	}
	err = r.stage("end of the session", func(p *Phase) { r.armLive(p, id, false) }, func() error { r.sinks.all[id].die(); return nil })
	if err != nil {
		return err
	}
	return r.comeBack(id)
}

// armLive: the others must hear whether broker id is alive.
func (r *roll) armLive(p *Phase, id int32, alive bool) {
	p.okLive = func(ids []int32) bool { return has(ids, id) == alive }
	for s := 1; s <= r.w.B; s++ {
		if s != int(id) {
			p.wantAny(s)
		}
	}
}

// comeBack starts a broker that has lost its leaderships, and returns when it is in all its ISRs.
func (r *roll) comeBack(id int32) error {
	w, own := r.w, touching(r.w, id)
	for _, q := range own {
		w.Leader[q] = w.successor(q, id)
	}
	rightLeader := func(_ int, e *Entry) bool { return e.Leader == w.Leader[e.P] }
	err := r.stage("registration", func(p *Phase) {
		r.armLive(p, id, true)
		p.ok[kUM], p.ok[kLAI] = rightLeader, rightLeader
		for q := range w.N() {
			p.want(kUM, int(id), q)
		}
		for _, q := range own {
			p.want(kLAI, int(id), q)
		}
	}, r.sinks.all[id].start)
	if err != nil {
		return err
	}
	return r.stage("return to the ISRs", func(p *Phase) {
		p.ok[kUM] = func(s int, e *Entry) bool { return rightLeader(s, e) && sameSet(e.ISR, w.Reps[e.P]) }
		for _, q := range own {
			for s := 1; s <= w.B; s++ {
				p.want(kUM, s, q)
			}
		}
	}, func() error { return r.fillISRs(own) })
}

// fillISRs lets each leader ask for the full ISR of its partitions, all in one request as
// a broker does with what has gathered.
func (r *roll) fillISRs(partitions []int) error {
	led := make([][]int, r.w.B+1)
	for _, q := range partitions {
		led[r.w.Leader[q]] = append(led[r.w.Leader[q]], q)
	}
	errs := make([]error, len(led))
	var wg sync.WaitGroup
	for s, qs := range led {
		if len(qs) > 0 {
			wg.Go(func() { errs[s] = r.sinks.all[s].fillISRs(qs) })
		}
	}
	wg.Wait()
	if n := r.sinks.alter.Errors.Load(); n > 0 {
		errs = append(errs, fmt.Errorf("%d ISR changes were refused", n))
	}
	return errors.Join(errs...)
}

func (k *Sink) fillISRs(partitions []int) error {
	batch := make([]Entry, len(partitions))
	k.mu.Lock()
	for i, q := range partitions {
		batch[i] = Entry{P: q, LeaderEpoch: k.epochs[q].Leader, Version: k.epochs[q].Partition, Replicas: k.rig.w.Reps[q]}
	}
	k.mu.Unlock()
	if k.rig.profile == "B" {
		k.expandByZnode(batch)
		return nil
	}
	kc, err := k.rig.dialController(fmt.Sprint(k.ID))
	if err != nil {
		return err
	}
	defer kc.Close()
	return k.widen(kc, batch, 1, 1)
}

// sumUp adds the stages to the phase that is measured, and ends that.
func (r *roll) sumUp(whole *Phase) {
	r.sinks.phase.Store(whole)
	whole.mu.Lock()
	defer whole.mu.Unlock()
	whole.doneAt = time.Now()
	for i, p := range r.stages {
		p.mu.Lock()
		if i == 0 {
			whole.first = p.first
		}
		for kind := range p.stat {
			whole.stat[kind].add(p.stat[kind])
		}
		whole.errs = append(whole.errs, p.errs...)
		p.mu.Unlock()
	}
	close(whole.done)
}
