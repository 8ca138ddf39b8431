package commitlog

import "slices"

// EpochEntry is a leader epoch and its start offset.
type EpochEntry struct {
	Epoch int32
	Start int64
}

// epochCache lists the leader epochs in increasing order of epoch and start offset.
type epochCache []EpochEntry

// latest returns the last epoch, or -1 if there is none.
func (c epochCache) latest() int32 {
	if len(c) == 0 {
		return -1
	}
	return c[len(c)-1].Epoch
}

// assign records that epoch e starts at s (spec/broker.md §10.2) and reports whether c changed.
func (c *epochCache) assign(e int32, s int64) bool {
	if e < 0 {
		return false
	}
	n := len(*c)
	if n > 0 && (*c)[n-1].Epoch == e && s >= (*c)[n-1].Start {
		return false
	}
	for n > 0 && ((*c)[n-1].Epoch >= e || (*c)[n-1].Start >= s) {
		n--
	}
	*c = append((*c)[:n], EpochEntry{e, s})
	return true
}

// endOffset implements Log.EndOffset for a log that ends at end.
func (c epochCache) endOffset(e int32, end int64) (int32, int64) {
	if e < 0 {
		return -1, -1
	}
	if e == c.latest() {
		return e, end
	}
	i, _ := slices.BinarySearchFunc(c, e, func(x EpochEntry, e int32) int {
		if x.Epoch > e {
			return 1
		}
		return -1
	})
	switch {
	case i == len(c):
		return -1, -1
	case i == 0:
		return e, c[0].Start
	}
	return c[i-1].Epoch, c[i].Start
}

// at returns the epoch of the record at offset o, or -1 if it is unknown.
func (c epochCache) at(o int64) int32 {
	for i := len(c) - 1; i >= 0; i-- {
		if c[i].Start <= o {
			return c[i].Epoch
		}
	}
	return -1
}

// cutEnd drops the entries that start at x or above (§10.4).
func (c *epochCache) cutEnd(x int64) bool {
	n := len(*c)
	for n > 0 && (*c)[n-1].Start >= x {
		n--
	}
	cut := n < len(*c)
	*c = (*c)[:n]
	return cut
}

// cutStart drops the entries that start at x or below, and lets the last of them
// start at x (§10.4).
func (c *epochCache) cutStart(x int64) bool {
	n := 0
	for n < len(*c) && (*c)[n].Start <= x {
		n++
	}
	if n == 0 || n == 1 && (*c)[0].Start == x {
		return false
	}
	*c = append(epochCache{{(*c)[n-1].Epoch, x}}, (*c)[n:]...)
	return true
}
