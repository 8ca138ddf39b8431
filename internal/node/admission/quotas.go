package admission

import (
	"context"
	"errors"
	"time"

	"github.com/sirupsen/logrus"

	"github.com/zkcontroller/zkcontroller/internal/admin/accounts"
	"github.com/zkcontroller/zkcontroller/internal/admin/adminzk"
	"github.com/zkcontroller/zkcontroller/internal/rules/quota/throttling"
	"github.com/zkcontroller/zkcontroller/zkpaths"
	"github.com/zkcontroller/zkcontroller/zkstore"
)

// ClientQuotas keeps one node's meters supplied with the quotas in ZooKeeper.
type ClientQuotas struct {
	Meters *throttling.Meters
	stored *accounts.Quotas
	log    logrus.FieldLogger
	loaded *zkstore.Session // the session that read them all; nil before
}

// NewClientQuotas returns meters without any quota; call Start.
func NewClientQuotas(o throttling.Options, log logrus.FieldLogger) *ClientQuotas {
	q := &ClientQuotas{Meters: throttling.New(o), log: log}
	q.stored = accounts.NewQuotas(q.Meters.Enforce, func(err error) {
		log.WithError(err).Warn("ignoring an unusable client quota; set it again with kafka-configs.sh")
	})
	return q
}

// Start puts the quotas in force before the node serves. If that fails, Poll tries again.
func (q *ClientQuotas) Start(ctx context.Context, s *zkstore.Session) {
	if err := q.load(ctx, s); err != nil && ctx.Err() == nil {
		q.log.WithError(err).Warn("cannot read the client quotas; starting without them")
	}
}

// load reads all quotas once in each session, since notifications may have been purged between two.
func (q *ClientQuotas) load(ctx context.Context, s *zkstore.Session) error {
	if q.loaded == s {
		return nil
	}
	err := q.stored.Load(ctx, s)
	if err == nil {
		q.loaded = s
	}
	return err
}

// Poll sets the watch of w and applies the changes of quotas. It passes all changes on to others, which may be nil.
func (q *ClientQuotas) Poll(ctx context.Context, w *ConfigWatch, s *zkstore.Session, others func([]zkpaths.ConfigChange) error) error {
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
