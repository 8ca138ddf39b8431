package brokers_test

import (
	"bytes"
	"context"
	"errors"
	"slices"
	"time"

	"github.com/zkcontroller/zkcontroller/brokers"
	"github.com/zkcontroller/zkcontroller/zkpaths"
	"github.com/zkcontroller/zkcontroller/zkserver"
)

const seededSessionTimeout = 6 * time.Second

// OpenSession and the next three methods are part of brokers.Process.
func (b *seededBroker) OpenSession() error {
	b.store.Reconnect()
	b.began()
	return nil
}

func (b *seededBroker) CloseSession() {
	b.r.zk.EndSession(b.store.Session())
	b.ended()
}

func (b *seededBroker) AbandonSession() {
	session := b.store.Session()
	b.r.endFault(seededSessionTimeout, func() { b.r.zk.EndSession(session) })
	b.ended()
}

func (b *seededBroker) ExpireSession() {
	r, process := b.r, b.process
	if !r.zk.Tree.Alive(b.store.Session()) {
		return
	}
	r.zk.EndSession(b.store.Session())
	r.after(0, func() {
		if b.process == process {
			b.step(brokers.SessionExpired{})
		}
	})
	r.endFault(r.between(0, 4*time.Second), func() {
		if b.process == process {
			b.store.Reconnect()
			b.step(brokers.SessionEstablished{})
		}
	})
}

// seededStore performs one effect. It may fail, and notes what became of each write.
type seededStore struct {
	brokers.Store
	b *seededBroker

	applied   []bool // the znode has what was written
	confirmed []bool // and the broker can learn that
}

func (s *seededStore) perform(e brokers.Effect, writes int) brokers.Event {
	s.applied, s.confirmed = make([]bool, writes), make([]bool, writes)
	w := s.b.world()
	s.Store, w.Store = w.Store, s
	return w.Perform(s.b.r.t.Context(), e)
}

func (s *seededStore) Write(ctx context.Context, fence int32, writes []zkpaths.Write) ([]zkpaths.Outcome, error) {
	r := s.b.r
	setsISRs := writes[0].Op == zkpaths.Set
	served := len(writes)
	if r.fails(12) {
		served = 0
		if setsISRs {
			served = r.random.IntN(len(writes))
		}
	}
	out, err := s.Store.Write(ctx, fence, writes[:served])
	if err != nil {
		return out, err
	}
	if setsISRs && r.fails(12) { // the client has reconnected and sent them again, so they conflict with themselves
		out, err = s.Store.Write(ctx, fence, writes[:served])
		r.must(err)
	}
	for i, o := range out {
		data, _, _ := r.zk.Tree.GetData(zkserver.Who{}, writes[i].Path)
		s.applied[i] = o.OK() || bytes.Equal(data, writes[i].Data)
	}
	if r.fails(25) { // the answer is lost with the session
		s.b.ExpireSession()
		return nil, zkpaths.ErrSessionExpired
	}
	copy(s.confirmed, s.applied)
	for range writes[served:] {
		out = append(out, zkpaths.Outcome{Code: zkpaths.Failed, Err: errors.New("ZooKeeper has failed")})
	}
	return out, nil
}

// writeISRs performs the effect, and returns a function that delivers its result. If the process ends in between,
// its rules are no longer read.
func (b *seededBroker) writeISRs(e brokers.WriteISRs) (deliver func()) {
	store, rules := &seededStore{b: b}, b.rules
	result := store.perform(e, len(e.Rows))
	for i, row := range e.Rows {
		// In profile A a leader tries again, which helps unless it has missed a version.
		stuck := store.applied[i] || b.r.profile == brokers.ProfileB
		if !store.confirmed[i] && stuck {
			b.r.controller.writeFailed(row.Partition, row.Leadership.LeaderEpoch)
		}
	}
	return func() {
		for i, row := range e.Rows {
			rules.writeAnswered(row, store.confirmed[i])
		}
		b.step(result)
	}
}

// announce is like writeISRs.
func (b *seededBroker) announce(e brokers.Announce) (deliver func()) {
	store, rules := &seededStore{b: b}, b.rules
	result := store.perform(e, len(e.Batches))
	return func() {
		rules.announcementAnswered(!slices.Contains(store.confirmed, false))
		b.step(result)
	}
}
