package damage

import (
	"errors"
	"fmt"

	"github.com/zkcontroller/zkcontroller/zkpaths"
)

// ErrDenied means that an ACL forbids reading a znode, and that this has been reported.
var ErrDenied = errors.New("no right to read it")

// Denied returns the error of a failed read. If an ACL is the cause, it reports that and wraps ErrDenied.
func (z *Znodes) Denied(path string, n zkpaths.Node) error {
	if n.Code != zkpaths.NoAuth {
		return n.Error(path)
	}
	z.ReportUnusable(path, "cannot be read: "+n.Error(path).Error(), "give this process the right to read it; the read is retried")
	return fmt.Errorf("%s: %w", path, ErrDenied)
}

// RemedyFor returns the remedy for a request that ZooKeeper has refused with err. Only if an ACL is the cause, it
// is to grant the right to do what the request does, such as "read it".
func RemedyFor(err error, does string) string {
	if errors.Is(err, zkpaths.ErrNoAuth) || errors.Is(err, ErrDenied) {
		return "give this process the right to " + does
	}
	return "no ACL is the cause, so look at the error and at ZooKeeper's log"
}
