package zksession

import (
	"context"
	"errors"
	"strings"
	"sync/atomic"
	"time"

	"github.com/sirupsen/logrus"

	"github.com/zkcontroller/zkcontroller/internal/node/errkind"
	"github.com/zkcontroller/zkcontroller/zkpaths"
	"github.com/zkcontroller/zkcontroller/zkstore"
)

// RefuseOtherIdentity keeps a controller or broker out of a cluster whose znodes
// belong to another ZooKeeper identity, before it has written any.
func RefuseOtherIdentity(ctx context.Context, s *zkstore.Session) error {
	err := s.CheckIdentity(ctx)
	if errors.Is(err, zkstore.ErrOtherIdentity) {
		return errkind.Refused.Errorf("%w; log in as the brokers do: with their JAAS file (sasl), zookeeper.ssl.keystore.location (x509) or zkc.zk.digest", err)
	}
	return err
}

// closeTimeout limits the wait for ZooKeeper, so that a process can exit during an outage.
const closeTimeout = time.Second

// Close closes s, which may be nil, without waiting long for ZooKeeper.
func Close(s *zkstore.Session, log logrus.FieldLogger) {
	if s != nil {
		closeSoon(s.Close, log)
	}
}

// CloseReader is Close for a session that only reads.
func CloseReader(r *zkstore.Reader, log logrus.FieldLogger) { closeSoon(r.Close, log) }

func closeSoon(end func(context.Context) error, log logrus.FieldLogger) {
	ctx, cancel := context.WithTimeout(context.Background(), closeTimeout)
	defer cancel()
	if err := end(ctx); err != nil {
		log.WithError(err).Debug("closing the ZooKeeper session")
	}
}

// ConnectString returns o in the form of zookeeper.connect.
func ConnectString(o zkstore.Options) string { return strings.Join(o.Servers, ",") + o.Chroot }

// Current is a store that outlives session expiry: each call goes to the node's latest session.
type Current struct {
	Session *atomic.Pointer[zkstore.Session]
}

// Read reads through the current session.
func (c Current) Read(ctx context.Context, reads []zkpaths.Read) ([]zkpaths.Node, error) {
	return c.Session.Load().Read(ctx, reads)
}

// Write writes through the current session.
func (c Current) Write(ctx context.Context, fence int32, writes []zkpaths.Write) ([]zkpaths.Outcome, error) {
	return c.Session.Load().Write(ctx, fence, writes)
}

// Transact applies a transaction through the current session.
func (c Current) Transact(ctx context.Context, writes []zkpaths.Write) ([]zkpaths.Outcome, error) {
	return c.Session.Load().Transact(ctx, writes)
}
