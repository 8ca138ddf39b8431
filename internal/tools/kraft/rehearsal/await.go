package rehearsal

import (
	"context"
	"fmt"
	"regexp"
	"slices"
	"time"

	"github.com/zkcontroller/zkcontroller/internal/node/kraftprocess"
)

const (
	pollInterval = 25 * time.Millisecond
	// stuckAfter is how often the driver must fail in the same way. Nobody
	// repairs the copy, so further attempts would fail too.
	stuckAfter = 3
	// writePatience is how long a controller that has logged a failure may leave a write undone.
	writePatience = time.Minute
)

// driverFailure matches the lines with which the driver gives up one attempt.
var driverFailure = regexp.MustCompile(`zk migration fault|Encountered ZooKeeper error|found in metadata to register|Unable to claim leadership`)

// repeatedError returns the line that shows the driver to be stuck.
func repeatedError(s kraftprocess.Status) (kraftprocess.Entry, bool) {
	for _, e := range slices.Backward(s.Entries) {
		if e.State == s.State && e.Count >= stuckAfter && driverFailure.MatchString(e.Message) {
			return e, true
		}
	}
	return kraftprocess.Entry{}, false
}

// await polls done. It fails if the KRaft controller ends or is stuck.
func (t *Trial) await(ctx context.Context, done func(kraftprocess.Status) bool) error {
	tick := time.NewTicker(pollInterval)
	defer tick.Stop()
	for {
		exit := t.kraft.Err() // first, so that the status of an ended process is complete
		status := t.kraft.Status()
		if done(status) {
			return nil
		} else if exit != nil {
			return exit
		}
		if e, ok := repeatedError(status); ok {
			return stuck(status.State, "it tries again and again", e)
		}
		select {
		case <-tick.C:
		case <-ctx.Done():
			return ctx.Err()
		}
	}
}

// abandonedWrite returns the line that explains why a write is still undone.
// Time alone proves nothing: the machine may be slow or may have been suspended.
func abandonedWrite(s kraftprocess.Status, waited time.Duration) (kraftprocess.Entry, bool) {
	if waited <= writePatience {
		return kraftprocess.Entry{}, false
	}
	for _, e := range slices.Backward(s.Entries) {
		// ZooKeeper's client warns when the server drops an oversized write.
		if e.State == s.State && (driverFailure.MatchString(e.Message) || e.Logger == "ClientCnxn") {
			return e, true
		}
	}
	return kraftprocess.Entry{}, false
}

// awaitWrite waits for something that a controller in dual write does at once.
func (t *Trial) awaitWrite(ctx context.Context, what string, done func() bool) error {
	began := time.Now()
	var reason kraftprocess.Entry
	err := t.await(ctx, func(s kraftprocess.Status) (abandoned bool) {
		reason, abandoned = abandonedWrite(s, time.Since(began))
		return abandoned || done()
	})
	if err != nil || done() {
		return err
	}
	return stuck(reason.State, fmt.Sprintf("it did not %s within %.0f s", what, writePatience.Seconds()), reason)
}

// awaitNextOffset waits until the controller has written one more record to ZooKeeper.
func (t *Trial) awaitNextOffset(ctx context.Context) error {
	was := t.zk.offset()
	return t.awaitWrite(ctx, "update /migration", func() bool { return t.zk.offset() != was })
}
