package cluster

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"sync"
	"sync/atomic"

	"github.com/sirupsen/logrus"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/zkcontroller/zkcontroller/endpoint"
	"github.com/zkcontroller/zkcontroller/internal/admin/accounts"
	"github.com/zkcontroller/zkcontroller/internal/admin/authorizer"
	"github.com/zkcontroller/zkcontroller/internal/base/ctxtime"
	"github.com/zkcontroller/zkcontroller/internal/node/nodesecurity"
	"github.com/zkcontroller/zkcontroller/internal/security/acls"
	"github.com/zkcontroller/zkcontroller/wire"
	"github.com/zkcontroller/zkcontroller/zkpaths"
	"github.com/zkcontroller/zkcontroller/zkstore"
)

// accessControl holds the ACLs, SCRAM users and listener settings that all ports of a process
// share. It follows ZooKeeper on a session of its own, so that a broker that returns from a fault
// never serves with outdated ACLs. Without an authorizer and SCRAM it has no session.
type accessControl struct {
	security   *nodesecurity.Settings          // may be nil
	listeners  map[string]*wire.ServerSecurity // by name; nil for PLAINTEXT
	authorizer *authorizer.Authorizer          // may be nil
	users      *accounts.Credentials           // nil unless a listener offers SCRAM

	zk      zkstore.Options
	log     logrus.FieldLogger
	session atomic.Pointer[zkstore.Session]
	changes *configWatch
	stop    context.CancelFunc
	tasks   sync.WaitGroup
}

// startAccessControl returns once ACLs and users are loaded. s may be nil.
func startAccessControl(ctx context.Context, s *nodesecurity.Settings, listeners []string, zk zkstore.Options, log logrus.FieldLogger) (*accessControl, error) {
	a := &accessControl{security: s, zk: zk, log: log, listeners: map[string]*wire.ServerSecurity{}, changes: newConfigWatch()}
	users := accounts.NewCredentials(current{&a.session}, func(err error) { log.WithError(err).Warn("a SCRAM user cannot log in") })
	for _, name := range listeners {
		if l := s.Server(name); l != nil {
			l.SCRAMUsers, l.Counters = users.Lookup, &wire.AuthCounters{}
			a.listeners[name] = l
			if slices.ContainsFunc(l.Mechanisms, isSCRAM) {
				a.users = users
			}
		}
	}
	if o := s.Authorizer(); o != nil {
		policy := acls.Policy{SuperUsers: o.SuperUsers, AllowIfNoACL: o.AllowEveryone}
		a.authorizer = authorizer.New(authorizer.Options{Policy: policy, Store: current{&a.session}, Log: log})
	}
	if a.authorizer == nil && a.users == nil {
		return a, nil
	}
	if err := a.load(ctx); err != nil {
		closeSession(a.session.Load(), log)
		return nil, err
	}
	ctx, a.stop = context.WithCancel(context.WithoutCancel(ctx))
	a.tasks.Go(func() { a.follow(ctx) })
	if a.authorizer != nil {
		a.tasks.Go(func() { a.authorizer.Run(ctx) })
	}
	return a, nil
}

func (a *accessControl) load(ctx context.Context) error {
	if err := a.dial(ctx); err != nil {
		return unreachable(connectString(a.zk), err)
	}
	if err := refuseOtherIdentity(ctx, a.session.Load()); err != nil {
		return err
	}
	return a.reload(ctx)
}

// reload reads all ACLs and users.
func (a *accessControl) reload(ctx context.Context) error {
	if a.authorizer != nil {
		if err := a.authorizer.Load(ctx); err != nil {
			return fmt.Errorf("load the ACLs: %w", err)
		}
	}
	if a.users != nil {
		if err := a.users.Load(ctx); errors.Is(err, accounts.ErrNoAuth) {
			return refused("load the SCRAM users: %w", err)
		} else if err != nil {
			return fmt.Errorf("load the SCRAM users: %w", err)
		}
	}
	return nil
}

func (a *accessControl) dial(ctx context.Context) error {
	s, err := zkstore.Dial(ctx, a.zk, func(n zkpaths.Notice) {
		a.authorizer.Notice(n)
		a.changes.notice(n)
	})
	if err == nil {
		a.session.Store(s)
	}
	return err
}

// follow updates the users and replaces expired sessions until ctx ends.
func (a *accessControl) follow(ctx context.Context) {
	failing := false
	for ctx.Err() == nil {
		update := (*accounts.Credentials).Sync
		select {
		case <-ctx.Done():
		case <-a.changes.fired:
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
			ctxtime.Sleep(ctx, configRetry)
			a.retryUsers()
		}
		failing = err != nil
	}
}

func (a *accessControl) retryUsers() { a.changes.notice(zkpaths.Notice{Path: zkpaths.ConfigChanges}) }

// renew replaces the expired session, unless ctx ends first.
func (a *accessControl) renew(ctx context.Context) {
	old := a.session.Load()
	for ctx.Err() == nil {
		err := a.dial(ctx)
		if err == nil {
			a.tasks.Go(func() { closeSession(old, a.log) })
			a.authorizer.Reload()
			return
		}
		a.log.WithError(err).Debug("no ZooKeeper session for ACLs and users yet") // the node's own session warns
		ctxtime.Sleep(ctx, configRetry)
	}
}

// close ends the session. It may be called again.
func (a *accessControl) close() {
	if a.stop != nil {
		a.stop()
		a.tasks.Wait()
		closeSession(a.session.Load(), a.log)
	}
}

// requireClusterAction returns an error if the brokers of a Cluster would refuse its own controller.
// Such a cluster would start, but never serve a partition.
func (a *accessControl) requireClusterAction() error {
	if a.authorizer == nil {
		return nil
	}
	self := acls.Client{Principal: principalOn(a.security, a.security.ControlListener, a.security.Control()), Host: "127.0.0.1"}
	if a.authorizer.Allows(self, kmsg.ACLOperationClusterAction, kmsg.ACLResourceTypeCluster, acls.ClusterName) {
		return nil
	}
	return refused("the brokers would refuse their controller, because %s lacks ClusterAction on the cluster; add it to super.users", self.Principal)
}

// show adds the counters and the security settings to what an admin port exposes.
func (a *accessControl) show(shown Shown) Shown {
	shown.Authorizer, shown.Logins = a.authorizer, map[string]*wire.AuthCounters{}
	for name, l := range a.listeners {
		shown.Logins[name] = l.Counters
	}
	if a.security != nil {
		shown.Security, shown.SecuredNode = a.security.Admin, a.security.Secured()
	}
	return shown
}

// syncedAccounts puts a new password in force in this process before the request is answered.
type syncedAccounts struct {
	endpoint.Accounts
	access *accessControl
}

func (s syncedAccounts) AlterSCRAM(ctx context.Context, req *kmsg.AlterUserSCRAMCredentialsRequest) (kmsg.Response, error) {
	resp, err := s.Accounts.AlterSCRAM(ctx, req)
	if err == nil && s.access.users != nil && s.access.users.Sync(ctx) != nil {
		s.access.retryUsers()
	}
	return resp, err
}
