package authorizer

import (
	"sync/atomic"

	"github.com/sirupsen/logrus"
	"github.com/twmb/franz-go/pkg/kmsg"
	"golang.org/x/sync/semaphore"

	"github.com/zkcontroller/zkcontroller/internal/admin/adminzk"
	"github.com/zkcontroller/zkcontroller/internal/base/logging"
	"github.com/zkcontroller/zkcontroller/internal/security/acls"
)

// Options configures an Authorizer.
type Options struct {
	Policy acls.Policy
	// Store accesses ZooKeeper through the node's current session.
	Store adminzk.Store
	Log   logrus.FieldLogger
}

// Authorizer decides what clients may do. It is safe for concurrent use, so a broker and
// its controller can share one. Until the ACLs are loaded, it allows only super users.
type Authorizer struct {
	policy  acls.Policy
	store   adminzk.Store
	log     logrus.FieldLogger
	set     atomic.Pointer[acls.Set] // nil until loaded
	denials atomic.Int64
	logged  recentDenials
	stale   atomic.Bool   // notifications may have been missed
	fired   chan struct{} // has a token when Run has work

	// busy is held from reading ACLs until publishing them, so that an older state never
	// replaces a newer one. It guards the fields below.
	busy     *semaphore.Weighted
	feeds    [len(changePrefixes)]adminzk.NotificationListener
	reported map[acls.Pattern]bool // unreadable znodes that were logged
}

// New returns an Authorizer. It does not access ZooKeeper.
func New(o Options) *Authorizer {
	o.Log = logging.OrDiscard(o.Log)
	a := &Authorizer{policy: o.Policy, store: o.Store, log: o.Log, fired: make(chan struct{}, 1),
		busy: semaphore.NewWeighted(1), reported: map[acls.Pattern]bool{}}
	a.stale.Store(true)
	return a
}

// IsSuperUser reports whether a principal is in super.users.
func (a *Authorizer) IsSuperUser(principal string) bool { return a.policy.IsSuperUser(principal) }

// Allows reports whether c may perform op on a resource.
func (a *Authorizer) Allows(c acls.Client, op kmsg.ACLOperation, t kmsg.ACLResourceType, name string) bool {
	if set := a.set.Load(); set != nil {
		return a.policy.Allows(set, c, op, t, name)
	}
	return a.IsSuperUser(c.Principal)
}

// AllowsAny reports whether c may perform op on at least one resource of a type.
func (a *Authorizer) AllowsAny(c acls.Client, op kmsg.ACLOperation, t kmsg.ACLResourceType) bool {
	if set := a.set.Load(); set != nil {
		return a.policy.AllowsAny(set, c, op, t)
	}
	return a.IsSuperUser(c.Principal)
}

// Denials returns how many requests were refused, wholly or in part. It is 0 if a is nil.
func (a *Authorizer) Denials() int64 {
	if a == nil {
		return 0
	}
	return a.denials.Load()
}

// current returns the ACLs that are known.
func (a *Authorizer) current() *acls.Set {
	if set := a.set.Load(); set != nil {
		return set
	}
	return &acls.Set{}
}
