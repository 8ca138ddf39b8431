package playback

import (
	"fmt"
	"slices"
	"sync"
)

// maxWarnings keeps a badly damaged file from filling the page.
const maxWarnings = 10

// notes collects what the reader of a page must know about the files. It is safe for concurrent use.
type notes struct {
	mu       sync.Mutex
	general  []string
	warnings []string
	unlisted int
}

func (n *notes) add(text string) {
	n.mu.Lock()
	defer n.mu.Unlock()
	n.general = append(n.general, text)
}

// Warn notes a damaged line or a gap.
func (n *notes) Warn(text string) {
	n.mu.Lock()
	defer n.mu.Unlock()
	if len(n.warnings) == maxWarnings {
		n.unlisted++
		return
	}
	n.warnings = append(n.warnings, text+". What happened there is missing; the rest is shown.")
}

func (n *notes) list() []string {
	n.mu.Lock()
	defer n.mu.Unlock()
	all := slices.Concat(n.general, n.warnings)
	if n.unlisted > 0 {
		all = append(all, fmt.Sprintf("Damaged lines and gaps that are not listed here: %d.", n.unlisted))
	}
	return all
}
