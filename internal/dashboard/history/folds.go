package history

import (
	"slices"
	"strings"

	"github.com/zkcontroller/zkcontroller/internal/inspect/timeline"
)

// listedFolds is how many internal topics a line names. The changes of further ones are only counted.
const listedFolds = 3

// Fold counts a line's changes of one internal topic, whose many partitions would bury the user's.
type Fold struct {
	Topic     string
	sides     [2][effects]int // as in Line
	shrankToo int             // as in tally
}

func (f Fold) count(e effect) int { return max(f.sides[0][e], f.sides[1][e]) }

// Says tells what changed, such as "17 leaders moved, 50 ISRs shrank".
func (f Fold) Says() string {
	l := Line{tally: tally{shrankToo: f.shrankToo}}
	for e := range effects {
		l.counts[e] = f.count(e)
	}
	return l.changesText()
}

// Folded returns the internal topics that stand below the Listed changes.
func (l *Line) Folded() []Fold {
	if l.beginsDeletion() {
		return nil
	}
	return l.folds
}

// foldOf returns the fold of a topic, or nil if there is no room for another.
func (t *tally) foldOf(topic string) *Fold {
	i, found := slices.BinarySearchFunc(t.folds, topic, func(f Fold, topic string) int { return strings.Compare(f.Topic, topic) })
	if !found {
		if len(t.folds) == listedFolds {
			return nil
		}
		t.folds = slices.Insert(t.folds, i, Fold{Topic: topic})
	}
	return &t.folds[i]
}

func (t *tally) fold(c *timeline.Change, e effect) {
	side := 1
	if c.To.Epoch < 0 { // a leader's report
		side = 0
	}
	f := t.foldOf(c.Topic)
	if f == nil {
		return
	}
	f.sides[side][e]++
	if shrinksToo(c, e) {
		f.shrankToo++
	}
}

func (t *tally) absorbFolds(earlier []Fold) {
	t.folds = slices.Clone(t.folds) // a cached tally shares the old slice
	for _, other := range earlier {
		f := t.foldOf(other.Topic)
		if f == nil {
			continue
		}
		f.shrankToo += other.shrankToo
		for e := range effects {
			f.sides[0][e] += other.sides[0][e]
			f.sides[1][e] += other.sides[1][e]
		}
	}
}

// foldedBefore counts the folded changes whose effect is more notable than end.
func (t *tally) foldedBefore(end effect) (n int) {
	for _, f := range t.folds {
		for e := range end {
			n += f.count(e)
		}
	}
	return n
}
