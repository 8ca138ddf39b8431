package eventlog

import (
	"errors"
	"fmt"
	"strconv"
	"strings"
)

// A list of children stores sequential znodes as a range: "config_change_0000000007/300" stands for that name and the
// 299 after it. Otherwise each change of a setting would store the names of all earlier ones. No znode has a slash in
// its name. A range does not depend on earlier events, which a rotation or a gap can remove.
const (
	sequenceDigits = 10
	maxSequence    = 9_999_999_999
	// minRange keeps short lists easy to read.
	minRange = 10
	// The names in all ranges of an event are limited in number and length, so that a damaged line cannot exhaust memory.
	maxRangeNames  = 1 << 20
	maxRangePrefix = 64
)

var errRange = errors.New("a range of children is malformed or too long")

// splitSequence splits the name of a sequential znode.
func splitSequence(name string) (prefix string, number uint64, ok bool) {
	at := len(name) - sequenceDigits
	if at < 0 || at > maxRangePrefix {
		return "", 0, false
	}
	number, err := strconv.ParseUint(name[at:], 10, 64)
	return name[:at], number, err == nil
}

// sequenceLength returns how many of the first names have one prefix and consecutive numbers.
func sequenceLength(names []string) int {
	prefix, first, _ := splitSequence(names[0])
	for i, name := range names {
		if p, number, ok := splitSequence(name); !ok || p != prefix || number != first+uint64(i) {
			return i
		}
	}
	return len(names)
}

// foldRanges replaces sequences by ranges of at most limit names in all, and returns how many names those have.
func foldRanges(names []string, limit int) (stored []string, folded int) {
	for len(names) > 0 {
		n := sequenceLength(names[:min(len(names), max(limit-folded, 1))])
		if n >= minRange {
			stored = append(stored, names[0]+"/"+strconv.Itoa(n))
			folded += n
		} else {
			n = max(n, 1)
			stored = append(stored, names[:n]...)
		}
		names = names[n:]
	}
	return stored, folded
}

// unfoldRanges replaces the ranges in the event's reads by their names.
func (e *Event) unfoldRanges() error {
	left := uint64(maxRangeNames)
	for i := range e.Reads {
		var names []string
		for _, stored := range e.Reads[i].Children {
			name, length, isRange := strings.Cut(stored, "/")
			if !isRange {
				names = append(names, stored)
				continue
			}
			prefix, first, ok := splitSequence(name)
			count, err := strconv.ParseUint(length, 10, 64)
			if !ok || err != nil || count > left || first+count > maxSequence+1 {
				return errRange
			}
			left -= count
			for n := range count {
				names = append(names, fmt.Sprintf("%s%0*d", prefix, sequenceDigits, first+n))
			}
		}
		e.Reads[i].Children = names
	}
	return nil
}
