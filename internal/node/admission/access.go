package admission

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"sync"
	"sync/atomic"

	"github.com/sirupsen/logrus"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/zkcontroller/zkcontroller/internal/admin/accounts"
	"github.com/zkcontroller/zkcontroller/internal/admin/adminzk"
	"github.com/zkcontroller/zkcontroller/internal/admin/authorizer"
	"github.com/zkcontroller/zkcontroller/internal/base/ctxtime"
	"github.com/zkcontroller/zkcontroller/internal/node/errkind"
	"github.com/zkcontroller/zkcontroller/internal/node/nodesecurity"
	"github.com/zkcontroller/zkcontroller/internal/node/zksession"
	"github.com/zkcontroller/zkcontroller/internal/ports/endpoint"
	"github.com/zkcontroller/zkcontroller/internal/protocol/wire"
	"github.com/zkcontroller/zkcontroller/internal/security/acls"
	"github.com/zkcontroller/zkcontroller/zkpaths"
	"github.com/zkcontroller/zkcontroller/zkstore"
)

// Access holds the ACLs, SCRAM users and listener settings that all ports of a process
// share. It follows ZooKeeper on a session of its own, so that a broker that returns from a fault
// never serves with outdated ACLs. Without an authorizer and SCRAM it has no session.
type Access struct {
	Security   *nodesecurity.Settings          // may be nil
	Listeners  map[string]*wire.ServerSecurity // by name; nil for PLAINTEXT
	Plaintext  bool                            // whether a listener is PLAINTEXT
	Authorizer *authorizer.Authorizer          // may be nil
	users      *accounts.Credentials           // nil unless a listener offers SCRAM

	zk      zkstore.Options
	log     logrus.FieldLogger
	session atomic.Pointer[zkstore.Session]
	changes *ConfigWatch
	stop    context.CancelFunc
	tasks   sync.WaitGroup
}

// StartAccess returns once ACLs and users are loaded. s may be nil.
func StartAccess(ctx context.Context, s *nodesecurity.Settings, listeners []string, zk zkstore.Options, log logrus.FieldLogger) (*Access, error) {
	a := &Access{Security: s, zk: zk, log: log, Listeners: map[string]*wire.ServerSecurity{}, changes: NewConfigWatch()}
	users := accounts.NewCredentials(zksession.Current{Session: &a.session}, func(err error) { log.WithError(err).Warn("a SCRAM user cannot log in") })
	for _, name := range listeners {
		if l := s.Server(name); l != nil {
			l.SCRAMUsers, l.Counters = users.Lookup, &wire.AuthCounters{}
			a.Listeners[name] = l
			if slices.ContainsFunc(l.Mechanisms, isSCRAM) {
				a.users = users
			}
		} else {
			a.Plaintext = true
		}
	}
	if o := s.Authorizer(); o != nil {
		policy := acls.Policy{SuperUsers: o.SuperUsers, AllowIfNoACL: o.AllowEveryone}
		a.Authorizer = authorizer.New(authorizer.Options{Policy: policy, Store: zksession.Current{Session: &a.session}, Log: log})
	}
	if a.Authorizer == nil && a.users == nil {
		return a, nil
	}
	if err := a.load(ctx); err != nil {
		zksession.Close(a.session.Load(), log)
		return nil, err
	}
	ctx, a.stop = context.WithCancel(context.WithoutCancel(ctx))
	a.tasks.Go(func() { a.follow(ctx) })
	if a.Authorizer != nil {
		a.tasks.Go(func() { a.Authorizer.Run(ctx) })
	}
	return a, nil
}

func (a *Access) load(ctx context.Context) error {
	if err := a.dial(ctx); err != nil {
		return errkind.WrapDial(zksession.ConnectString(a.zk), err)
	}
	if err := zksession.RefuseOtherIdentity(ctx, a.session.Load()); err != nil {
		return err
	}
	return a.Reload(ctx)
}

// Session returns the session on which ACLs and users are read, or nil if none is needed.
func (a *Access) Session() *zkstore.Session { return a.session.Load() }

// Reload reads all ACLs and users.
func (a *Access) Reload(ctx context.Context) error {
	if a.Authorizer != nil {
		if err := a.Authorizer.Load(ctx); err != nil {
			return fmt.Errorf("load the ACLs: %w", err)
		}
	}
	if a.users != nil {
		if err := a.users.Load(ctx); errors.Is(err, accounts.ErrNoAuth) {
			return errkind.Refused.Errorf("load the SCRAM users: %w", err)
		} else if err != nil {
			return fmt.Errorf("load the SCRAM users: %w", err)
		}
	}
	return nil
}

func (a *Access) dial(ctx context.Context) error {
	s, err := zkstore.Dial(ctx, a.zk, func(n zkpaths.Notice) {
		a.Authorizer.Notice(n)
		a.changes.Notice(n)
	})
	if err == nil {
		a.session.Store(s)
	}
	return err
}

// follow updates the users and replaces expired sessions until ctx ends.
func (a *Access) follow(ctx context.Context) {
	failing := false
	for ctx.Err() == nil {
		update := (*accounts.Credentials).Sync
		select {
		case <-ctx.Done():
		case <-a.changes.Fired:
		case <-a.session.Load().Expired():
			a.renew(ctx)
			update = (*accounts.Credentials).Load
		}
		if a.users == nil {
			continue
		}
		err := update(a.users, ctx)
		if err != nil && ctx.Err() == nil && !errors.Is(err, zkpaths.ErrSessionExpired) {
			if !failing {
				a.log.WithError(err).Warn("cannot read changes of SCRAM users; the known passwords stay in force")
			}
			ctxtime.Sleep(ctx, ConfigRetry)
			a.retryUsers()
		}
		failing = err != nil
	}
}

func (a *Access) retryUsers() { a.changes.Notice(zkpaths.Notice{Path: zkpaths.ConfigChanges}) }

// renew replaces the expired session, unless ctx ends first.
func (a *Access) renew(ctx context.Context) {
	old := a.session.Load()
	for ctx.Err() == nil {
		err := a.dial(ctx)
		if err == nil {
			a.tasks.Go(func() { zksession.Close(old, a.log) })
			a.Authorizer.Reload()
			return
		}
		a.log.WithError(err).Debug("no ZooKeeper session for ACLs and users yet") // the node's own session warns
		ctxtime.Sleep(ctx, ConfigRetry)
	}
}

// Close ends the session. It may be called again.
func (a *Access) Close() {
	if a.stop != nil {
		a.stop()
		a.tasks.Wait()
		zksession.Close(a.session.Load(), a.log)
	}
}

// RequireClusterAction returns an error if the brokers of a Cluster would refuse its own controller.
// Such a cluster would start, but never serve a partition.
func (a *Access) RequireClusterAction() error {
	if a.Authorizer == nil {
		return nil
	}
	self := acls.Client{Principal: PrincipalOn(a.Security, a.Security.ControlListener, a.Security.Control()), Host: "127.0.0.1"}
	if a.Authorizer.Allows(self, kmsg.ACLOperationClusterAction, kmsg.ACLResourceTypeCluster, acls.ClusterName) {
		return nil
	}
	return errkind.Refused.Errorf("the brokers would refuse their controller, because %s lacks ClusterAction on the cluster; add it to super.users", self.Principal)
}

// syncedAccounts puts a new password in force in this process before the request is answered.
type syncedAccounts struct {
	endpoint.Accounts
	access *Access
}

func (s syncedAccounts) AlterSCRAM(ctx context.Context, req *kmsg.AlterUserSCRAMCredentialsRequest) (kmsg.Response, error) {
	resp, err := s.Accounts.AlterSCRAM(ctx, req)
	if err == nil && s.access.users != nil && s.access.users.Sync(ctx) != nil {
		s.access.retryUsers()
	}
	return resp, err
}

// Accounts returns the users and quotas in z, for a controller's port.
func (a *Access) Accounts(z adminzk.Store) endpoint.Accounts {
	return syncedAccounts{accounts.New(z), a}
}
