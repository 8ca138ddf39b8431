package main

import (
	"encoding/json"
	"fmt"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/twmb/franz-go/pkg/kmsg"
)

// cheat_plans.go: what the floor does in each workload. The README lists it.

// plan is all that happens after a trigger, in this order.
type plan struct {
	checks round // reads that the writes depend on; only the careful floor makes them
	writes round
	frames [][][]byte // by sink id: requests, in order
	after  round      // once all sinks have answered
	last   [][][]byte // like frames, once after is written
}

func (b *boss) newPlan() *plan { return &plan{frames: make([][][]byte, b.w.B+1)} }

// electionRounds returns the claim of the next epoch, and the reads around it.
func (b *boss) electionRounds() []round {
	claim := &Multi{}
	claim.Set("/controller_epoch", strconv.Itoa(int(b.epoch+1)), b.epochVer)
	claim.Create("/controller", fmt.Sprintf(`{"version":2,"brokerid":1000,"timestamp":"%d","kraftControllerEpoch":-1}`, time.Now().UnixMilli()), 1)
	// ZooKeeper keeps the order of a session, so reads can follow the claim without waiting for it.
	lists := append(round{{opMulti, claim.Body()}}, reads(opChildren, true, "/brokers/topics")...)
	var topics []string
	var before, brokers, states round
	if !b.w.Topics[0].Absent {
		for _, t := range b.w.Topics {
			topics = append(topics, "/brokers/topics/"+t.Name)
		}
		states = b.stateReads(b.w.all())
	}
	nodes := bulkReads(floorReadTopics, append(b.registrations(0), topics...)...)
	if b.careful {
		before = slices.Concat(bulkReads(floorReadOps, "/controller", "/controller_epoch", "/migration", "/kafka-acl"), reads(opChildren, false, "/brokers/ids"))
		brokers = bulkReads(floorReadOps, b.registrations(0)...)
		lists = slices.Concat(lists,
			reads(opChildren, true, "/brokers/ids", "/admin/delete_topics", "/isr_change_notification", "/log_dir_event_notification", "/config/changes"),
			reads(opExists, true, "/admin/reassign_partitions", "/admin/preferred_replica_election"),
			bulkReads(floorReadOps, "/feature", "/config/brokers/<default>", "/config/brokers/1000"))
		if b.election == nil { // the first term; the session keeps these watches for later ones
			nodes = reads(opGet, true, append(b.registrations(0), topics...)...)
		}
	}
	return []round{before, brokers, lists, nodes, states}
}

func (b *boss) failoverPlan(epoch int32) *plan {
	p := b.newPlan()
	var es []ent
	per := make([][]ent, b.w.B+1)
	if !b.w.Topics[0].Absent {
		for q := range b.w.N() {
			e := b.full(q, b.w.Leader[q], 0, b.w.Reps[q])
			es = append(es, e)
			for _, s := range e.reps {
				per[s] = append(per[s], e)
			}
		}
	}
	b.um(p, epoch, es, 0)
	for s := 1; s <= b.w.B; s++ {
		b.lai(p, epoch, s, per[s])
	}
	return p
}

// prepare encodes the workload at the present epoch.
func (b *boss) prepare() {
	w := b.w
	p, m := b.newPlan(), b.writes()
	switch b.wl.ID {
	case "W2", "W3":
		shut := b.wl.ID == "W2"
		qs := touching(w, victim)
		p.checks = b.stateReads(qs)
		if !shut { // the notification names the broker, so the states need not wait for the listing
			p.checks = slices.Concat(reads(opChildren, true, "/brokers/ids"), bulkReads(floorReadOps, b.registrations(victim)...), p.checks)
		}
		var es []ent
		per, stop := make([][]ent, w.B+1), []ent(nil)
		for _, q := range qs {
			rest := without(w.Reps[q], victim)
			e := b.full(q, w.Leader[q], 1, rest)
			e.ctlEpoch, e.ver = b.epoch, 1
			moved := e.leader == victim
			if moved {
				e.leader = rest[0]
			}
			m.next().Set(w.path(q), stateJSON(b.epoch, e.leader, 1, rest), 0)
			es = append(es, e)
			if moved {
				for _, s := range rest {
					per[s] = append(per[s], e)
				}
			} else {
				per[e.leader] = append(per[e.leader], e)
				stop = append(stop, e)
			}
		}
		p.writes = m.round()
		dead := int32(victim)
		if shut {
			dead = 0
		}
		for s := 1; s <= w.B; s++ {
			if s != victim {
				b.lai(p, b.epoch, s, per[s])
			}
		}
		b.um(p, b.epoch, es, dead)
		if shut {
			b.sr(p, b.epoch, victim, stop)
		}
	case "W4a", "W4b", "W4c":
		k := map[string]int{"W4a": 1, "W4b": 1, "W4c": 100}[b.wl.ID]
		b.creates = map[string]*plan{}
		for i := 0; i < len(w.Topics); i += k {
			ts := w.Topics[i:min(len(w.Topics), i+k)]
			b.creates[ts[0].Name] = b.createPlan(w, ts)
		}
		return
	case "W5a", "W5b":
		p = b.deletePlan(w, w.Topics)
	case "W7a":
		p.checks = b.stateReads(w.all())
		var es []ent
		per := make([][]ent, w.B+1)
		for q := range w.N() {
			e := b.full(q, w.Reps[q][0], 1, w.Reps[q])
			e.ctlEpoch, e.ver = b.epoch, 1
			m.next().Set(w.path(q), stateJSON(b.epoch, e.leader, 1, e.isr), 0)
			es = append(es, e)
			for _, s := range e.reps {
				per[s] = append(per[s], e)
			}
		}
		p.writes = m.round()
		for s := 1; s <= w.B; s++ {
			b.lai(p, b.epoch, s, per[s])
		}
		b.um(p, b.epoch, es, 0)
	case "W6a", "W6b":
		b.reassignPlans(p)
	default:
		return
	}
	b.work = p
}

// reassignPlans encodes the begin of all moves (p) and their end: each topic
// znode is written twice, each state three times (begin, ISR, end). The careful
// floor, like Kafka, writes it once more for each replica that leaves the ISR.
// It also lets the old leaders answer before the topic znodes drop them, and
// deletes replicas only after that write.
func (b *boss) reassignPlans(p *plan) {
	w := b.w
	leaving := int32(0)
	if b.careful {
		leaving = int32(len(w.Reps[0]))
	}
	end := b.newPlan()
	var begin, done []ent
	perBegin, perDone, perStop := make([][]ent, w.B+1), make([][]ent, w.B+1), make([][]ent, w.B+1)
	both := func(q int) []int32 { return append(append([]int32(nil), w.Target[q]...), w.Reps[q]...) }
	for q := range w.N() {
		e := b.full(q, w.Leader[q], 1, w.Reps[q])
		e.reps, e.ctlEpoch, e.ver, e.adding, e.removing = both(q), b.epoch, 1, w.Target[q], w.Reps[q]
		begin = append(begin, e)
		for _, s := range e.reps {
			perBegin[s] = append(perBegin[s], e)
		}
		d := b.full(q, w.Target[q][0], 2+leaving, w.Target[q])
		d.reps, d.ctlEpoch, d.ver = w.Target[q], b.epoch, 3+leaving
		done = append(done, d)
		for _, s := range d.reps {
			perDone[s] = append(perDone[s], d)
		}
		if old := w.Leader[q]; b.careful {
			demoted := d
			demoted.reps, demoted.adding, demoted.removing = e.reps, e.adding, e.removing
			perDone[old] = append(perDone[old], demoted)
		}
		x := d
		x.del = true
		for _, s := range w.Reps[q] {
			perStop[s] = append(perStop[s], x)
		}
	}
	topics := func(m *writes, final bool) {
		for _, t := range w.Topics {
			x := TopicNode{Partitions: map[string][]int32{}, Adding: map[string][]int32{}, Removing: map[string][]int32{}, TopicID: id64(t.ID), Version: 3}
			for j := range t.N {
				k, q := strconv.Itoa(j), t.First+j
				if final {
					x.Partitions[k] = w.Target[q]
				} else {
					x.Partitions[k], x.Adding[k], x.Removing[k] = both(q), w.Target[q], w.Reps[q]
				}
			}
			js, _ := json.Marshal(x)
			m.next().Set("/brokers/topics/"+t.Name, string(js), -1)
		}
	}
	first, last := b.writes(), b.writes()
	topics(first, false)
	for q := range w.N() {
		first.next().Set(w.path(q), stateJSON(b.epoch, w.Leader[q], 1, w.Reps[q]), 0)
	}
	for step := range leaving + 1 {
		for q := range w.N() {
			isr := slices.Concat(w.Target[q], w.Reps[q][step:leaving])
			last.next().Set(w.path(q), stateJSON(b.epoch, w.Target[q][0], 2+step, isr), 2+step)
		}
	}
	stops := end
	if b.careful {
		after := b.writes()
		b.noteDeletions(after, 2+leaving)
		topics(after, true)
		stops = b.newPlan()
		end.after, end.last = after.round(), stops.frames
	} else {
		topics(last, true)
	}
	p.writes, end.writes = first.round(), last.round()
	for s := 1; s <= w.B; s++ {
		b.lai(p, b.epoch, s, perBegin[s])
		b.lai(end, b.epoch, s, perDone[s])
	}
	b.um(p, b.epoch, begin, 0)
	b.um(end, b.epoch, done, 0)
	for s := 1; s <= w.B; s++ {
		b.sr(stops, b.epoch, s, perStop[s])
	}
	end.checks = b.stateReads(w.all())
	p.checks = append(reads(opExists, true, "/admin/reassign_partitions"), end.checks...)
	b.moving, b.finish = w.N(), end
}

const deletionNotes = "/admin/zkcontroller_delete_replicas"

// noteDeletions stores which replicas leave each topic, so that a successor could repeat their deletion.
func (b *boss) noteDeletions(m *writes, leaderEpoch int32) {
	m.next().Create(deletionNotes, "", 0)
	for _, t := range b.w.Topics {
		leaders, epochs := map[int]int32{}, map[int32]map[int]int32{}
		for j := range t.N {
			leaders[j] = b.w.Target[t.First+j][0]
			for _, s := range b.w.Reps[t.First+j] {
				if epochs[s] == nil {
					epochs[s] = map[int]int32{}
				}
				epochs[s][j] = leaderEpoch
			}
		}
		js, _ := json.Marshal(map[string]any{"leaders": leaders, "leader_epochs": epochs})
		m.next().Create(deletionNotes+"/"+t.Name, string(js), 0)
	}
}

func (b *boss) createPlan(w *World, ts []*Topic) *plan {
	p, all := b.newPlan(), b.writes()
	var es []ent
	per := make([][]ent, b.w.B+1)
	for _, t := range ts {
		m := all.next()
		p.checks = append(p.checks, reads(opExists, false, "/admin/delete_topics/"+t.Name)...)
		m.Create("/config/topics/"+t.Name, `{"version":1,"config":{}}`, 0)
		m.Create("/brokers/topics/"+t.Name, w.topicJSON(t), 0)
		m.Create("/brokers/topics/"+t.Name+"/partitions", "", 0)
		for i := range t.N {
			r := w.Reps[t.First+i]
			path := statePath(t, i)
			m = all.next()
			m.Create(strings.TrimSuffix(path, "/state"), "", 0)
			m.Create(path, stateJSON(b.epoch, r[0], 0, r), 0)
			e := ent{t: t, idx: int32(i), leader: r[0], isr: r, reps: r, isNew: true, ctlEpoch: b.epoch}
			es = append(es, e)
			for _, s := range r {
				per[s] = append(per[s], e)
			}
		}
	}
	p.writes = all.round()
	for s := 1; s <= b.w.B; s++ {
		b.lai(p, b.epoch, s, per[s])
	}
	b.um(p, b.epoch, es, 0)
	return p
}

// deletePlan marks, tells, waits for the answers, and removes everything.
func (b *boss) deletePlan(w *World, ts []*Topic) *plan {
	p := b.newPlan()
	first, last := b.writes(), b.writes()
	var es []ent
	per := make([][]ent, b.w.B+1)
	for _, t := range ts {
		first.next().Create("/admin/delete_topics/"+t.Name, "", 0)
		for i := range t.N {
			e := ent{t: t, idx: int32(i), leader: -2, epoch: -2, del: true, reps: w.Reps[t.First+i], isr: []int32{}, ctlEpoch: b.epoch}
			u := e
			u.epoch = 0
			es = append(es, u)
			for _, s := range e.reps {
				per[s] = append(per[s], e)
			}
			path := statePath(t, i)
			if b.careful {
				first.next().Set(path, stateJSON(b.epoch, -1, 1, e.reps[:1]), 0)
			}
			last.next().Delete(path, -1)
			last.next().Delete(strings.TrimSuffix(path, "/state"), -1)
		}
		for _, path := range []string{"/brokers/topics/" + t.Name + "/partitions", "/brokers/topics/" + t.Name, "/config/topics/" + t.Name, "/admin/delete_topics/" + t.Name} {
			last.next().Delete(path, -1)
		}
	}
	p.writes, p.after = first.round(), last.round()
	b.um(p, b.epoch, es, 0)
	for s := 1; s <= b.w.B; s++ {
		b.sr(p, b.epoch, s, per[s])
	}
	return p
}

// createFrom serves the warm-up topic, which is not in the world.
func (b *boss) createFrom(q *kmsg.CreateTopicsRequest) *plan {
	w := &World{B: b.w.B, ByName: map[string]*Topic{}}
	for _, t := range q.Topics {
		w.add(t.Topic, len(t.ReplicaAssignment), func(g int) []int32 { return t.ReplicaAssignment[g].Replicas })
		b.made[t.Topic] = w
	}
	return b.createPlan(w, w.Topics)
}
