package problem

import (
	"errors"
	"fmt"

	"github.com/zkcontroller/zkcontroller/zkpaths"
)

// ErrDenied means that an ACL forbids reading a znode, and that this has been reported.
var ErrDenied = errors.New("no right to read it")

// Denied returns the error of a failed read. If an ACL is the cause, it reports that and wraps ErrDenied.
func (z *Damage) Denied(path string, n zkpaths.Node) error {
	if n.Code != zkpaths.NoAuth {
		return n.Error(path)
	}
	z.ReportUnusable(path, "cannot be read: "+n.Error(path).Error(), "give this process the right to read it; the read is retried")
	return fmt.Errorf("%s: %w", path, ErrDenied)
}

// CheckStateRead reports a state znode that the controller goes on without, because an ACL has denied the read n. It
// reports only the first of several denials in a row. It adds no entry, since a denied read sets no watch that would end it.
func (z *Damage) CheckStateRead(path string, n zkpaths.Node) {
	if n.Code != zkpaths.NoAuth {
		delete(z.deniedStates, path)
		return
	}
	if z.deniedStates[path] {
		return
	}
	z.deniedStates[path] = true
	z.problems.Report(Failure("a partition's state cannot be read", nil),
		At(path, Ignored, "cannot be read: "+n.Error(path).Error(), DeniedStateRemedy))
}

// RemedyFor returns the remedy for a request that ZooKeeper has refused with err. Only if an ACL is the cause, it
// is to grant the right to do what the request does, such as "read it".
func RemedyFor(err error, does string) string {
	if errors.Is(err, zkpaths.ErrNoAuth) || errors.Is(err, ErrDenied) {
		return "give this process the right to " + does
	}
	return "no ACL is the cause, so look at the error and at ZooKeeper's log"
}
