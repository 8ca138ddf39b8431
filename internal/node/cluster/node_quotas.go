package cluster

import (
	"context"
	"errors"
	"sync"
	"time"

	"github.com/sirupsen/logrus"

	"github.com/zkcontroller/zkcontroller/internal/admin/accounts"
	"github.com/zkcontroller/zkcontroller/internal/admin/adminzk"
	"github.com/zkcontroller/zkcontroller/internal/base/ctxtime"
	"github.com/zkcontroller/zkcontroller/internal/rules/quota/throttling"
	"github.com/zkcontroller/zkcontroller/zkpaths"
	"github.com/zkcontroller/zkcontroller/zkstore"
)

// clientQuotas keeps one node's meters supplied with the quotas in ZooKeeper.
type clientQuotas struct {
	meters *throttling.Meters
	stored *accounts.Quotas
	log    logrus.FieldLogger
	loaded *zkstore.Session // the session that read them all; nil before
}

func newClientQuotas(o throttling.Options, log logrus.FieldLogger) *clientQuotas {
	q := &clientQuotas{meters: throttling.New(o), log: log}
	q.stored = accounts.NewQuotas(q.meters.Enforce, func(err error) {
		log.WithError(err).Warn("ignoring an unusable client quota; set it again with kafka-configs.sh")
	})
	return q
}

// start puts the quotas in force before the node serves. If that fails, poll tries again.
func (q *clientQuotas) start(ctx context.Context, s *zkstore.Session) {
	if err := q.load(ctx, s); err != nil && ctx.Err() == nil {
		q.log.WithError(err).Warn("cannot read the client quotas; starting without them")
	}
}

// load reads all quotas once in each session, since notifications may have been purged between two.
func (q *clientQuotas) load(ctx context.Context, s *zkstore.Session) error {
	if q.loaded == s {
		return nil
	}
	err := q.stored.Load(ctx, s)
	if err == nil {
		q.loaded = s
	}
	return err
}

// poll sets the watch of w and applies the changes of quotas. It passes all changes on to others, which may be nil.
func (q *clientQuotas) poll(ctx context.Context, w *configWatch, s *zkstore.Session, others func([]zkpaths.ConfigChange) error) error {
	if err := q.load(ctx, s); err != nil {
		return err
	}
	err := w.feed.Poll(ctx, s, time.Now(), func(changes []zkpaths.ConfigChange) error {
		if others != nil {
			if err := others(changes); err != nil {
				return err
			}
		}
		return q.stored.Update(ctx, s, changes)
	})
	if errors.Is(err, adminzk.ErrNoParent) {
		return w.watchParent(ctx, s)
	}
	return err
}

// startQuotas creates the meters that a broker shares with its candidate, which must be set first.
func (e *brokerNode) startQuotas(ctx context.Context) {
	o := e.plan.Settings.Quotas()
	o.Release = e.node.Options().Release
	e.quotas = newClientQuotas(o, e.log)
	if e.candidate != nil {
		e.candidate.quotas = e.quotas.meters
	}
	if e.configs == nil {
		return
	}
	if s, err := e.current(ctx); err == nil {
		e.quotas.start(ctx, s.Session)
	}
}

// watchQuotas makes a dedicated controller enforce client quotas on its listeners, also while it stands by.
func (p *controllerNode) watchQuotas(ctx context.Context) (stop func()) {
	q := newClientQuotas(p.o.Settings.Quotas(), p.log)
	p.quotas = q.meters
	q.start(ctx, p.session.Load())
	ctx, cancel := context.WithCancel(context.WithoutCancel(ctx))
	var task sync.WaitGroup
	task.Go(func() {
		for ctx.Err() == nil {
			s := p.session.Load()
			if err := q.poll(ctx, p.configWatch, s, nil); err != nil {
				p.log.WithError(err).Debug("cannot read changes of quotas")
				ctxtime.Sleep(ctx, configRetry)
				continue
			}
			select {
			case <-ctx.Done():
			case <-p.configWatch.fired:
			case <-s.Expired():
			}
		}
	})
	return func() {
		cancel()
		task.Wait()
	}
}
