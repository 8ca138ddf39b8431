package zkstore

import (
	"slices"
	"time"

	"github.com/zkcontroller/zkcontroller/zkpaths"
)

// Notifications of changed settings and ACLs stay for 15 minutes, and only a listing of all of them sets the watch
// again. A watcher that kept up with a burst of n changes would so read n²/2 names. A long listing therefore earns a
// pause in proportion to its length, during which the directory's next notice waits. The next listing then finds many
// changes at once. A waiting notice is never dropped or overtaken.
//
// The other notifications need no pauses, because the controller deletes those that it has handled.
var pacedDirs = []string{zkpaths.ConfigChanges, zkpaths.ACLChanges, zkpaths.ExtendedACLChanges}

const (
	pausePerName = 10 * time.Microsecond
	maxPause     = 500 * time.Millisecond
	// freeListings is how many pauses a quiet watcher saves up, so that single changes apply at once.
	freeListings = 10
	// Shorter listings cost little. Even a tiny pause would let a client's next request overtake its change.
	minPacedNames = 50
)

// pacing has, for each of pacedDirs, the time until which its notice waits.
type pacing map[string]time.Time

// listed accounts for a listing of so many names.
func (p pacing) listed(dir string, names int, now time.Time) {
	if names < minPacedNames || !slices.Contains(pacedDirs, dir) {
		return
	}
	pause := min(time.Duration(names)*pausePerName, maxPause)
	saved := min(max(now.Sub(p[dir]), 0), freeListings*pause)
	p[dir] = now.Add(pause - saved)
}

// wait returns how long all queued notices can wait. One that is due takes the others along, which keeps their order.
func (p pacing) wait(queue []zkpaths.Notice, now time.Time) time.Duration {
	if len(queue) == 0 {
		return 0
	}
	wait := maxPause
	for _, n := range queue {
		due := p[n.Path]
		if n.Type != zkpaths.NodeChildrenChanged || !due.After(now) {
			return 0
		}
		wait = min(wait, due.Sub(now))
	}
	return wait
}
