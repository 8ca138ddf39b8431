package authorizer

import (
	"fmt"
	"sync"
	"time"

	"github.com/sirupsen/logrus"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/zkcontroller/zkcontroller/internal/security/acls"
)

// Denial is a right that a request needed and its client lacked.
type Denial struct {
	Client    acls.Client
	Request   kmsg.Key
	Operation kmsg.ACLOperation
	Type      kmsg.ACLResourceType
	Name      string
}

// Clients retry quickly, so each period logs a denial once, and only so many different ones.
const (
	denialPeriod     = time.Minute
	maxLoggedDenials = 100
)

// Denied counts and logs a refused request.
func (a *Authorizer) Denied(d Denial) {
	a.denials.Add(1)
	d.Name = fmt.Sprintf("%.255s", d.Name)
	if a.logged.add(d, time.Now()) {
		level := logrus.InfoLevel
		if d.Operation == kmsg.ACLOperationClusterAction { // usually another node, so the cluster does not work
			level = logrus.WarnLevel
		}
		a.log.WithFields(logrus.Fields{"principal": d.Client.Principal, "host": d.Client.Host, "request": d.Request.Name(),
			"operation": operationNames[d.Operation], "resource": typeNames[d.Type] + ":" + d.Name}).
			Log(level, "request denied by the ACLs; to allow it, grant the operation with kafka-acls")
	}
}

// recentDenials is the set of denials that were logged in this period.
type recentDenials struct {
	mu    sync.Mutex
	since time.Time
	seen  map[Denial]bool
}

// add reports whether d is to be logged.
func (r *recentDenials) add(d Denial, now time.Time) bool {
	r.mu.Lock()
	defer r.mu.Unlock()
	if r.seen == nil || now.Sub(r.since) >= denialPeriod {
		r.since, r.seen = now, map[Denial]bool{}
	}
	if r.seen[d] || len(r.seen) >= maxLoggedDenials {
		return false
	}
	r.seen[d] = true
	return true
}
