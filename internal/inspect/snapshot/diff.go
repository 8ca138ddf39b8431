package snapshot

import (
	"bufio"
	"bytes"
	"cmp"
	"io"
	"maps"
	"path"
	"slices"
	"strings"

	"github.com/zkcontroller/zkcontroller/internal/inspect/report"
	"github.com/zkcontroller/zkcontroller/internal/inspect/zkmeta"
	"github.com/zkcontroller/zkcontroller/zkpaths"
)

// Difference is a value that differs between two trees. Was or Is is nil where
// a tree does not have the value.
type Difference struct {
	About string  `json:"about"`
	Field string  `json:"field"` // "exists" if the subject is new or gone
	Was   *string `json:"was"`
	Is    *string `json:"is"`
}

// Diff compares two results of Take by meaning (docs/tools.md#snapshot). With all
// it also compares epochs of partitions, versions, zxids, times and notifications.
// What is unreadable in either tree is not compared.
func Diff(a, b *zkmeta.Tree, all bool) []Difference {
	d := differ{a: a, b: b, all: all, stats: all && !a.NoStats && !b.NoStats, found: map[fact]Difference{}}
	d.compareChildren("")
	out := []Difference{}
	for _, f := range slices.SortedFunc(maps.Keys(d.found), fact.compare) {
		if !d.redundant(f) {
			out = append(out, d.found[f])
		}
	}
	return out
}

type differ struct {
	a, b       *zkmeta.Tree
	all, stats bool
	found      map[fact]Difference
}

func (d *differ) compareChildren(parent string) {
	names := slices.Concat(children(d.a, parent), children(d.b, parent))
	slices.Sort(names)
	for _, name := range slices.Compact(names) {
		p := parent + "/" + name
		was, inA := d.a.Get(p)
		is, inB := d.b.Get(p)
		switch {
		case was.Code != zkpaths.OK || is.Code != zkpaths.OK:
			continue
		case p == zkpaths.Consumers && inA != inB: // it is saved on request only
			continue
		case p == zkpaths.Migration && inA && inB: // a KRaft controller changes it twice a second
			continue
		case inA && inB:
			d.compareNodes(was, is)
		case inA:
			d.record(d.factsOfSingle(was), nil)
		default:
			d.record(nil, d.factsOfSingle(is))
		}
		if was.Stat.NumChildren+is.Stat.NumChildren > 0 && (inA == inB || parent != zkpaths.BrokerTopics) {
			d.compareChildren(p)
		}
	}
}

// factsOfSingle returns the facts of a node that only one tree has.
func (d *differ) factsOfSingle(z zkmeta.Znode) facts {
	if len(z.Data) == 0 && z.Stat.NumChildren > 0 && path.Dir(z.Path) != zkpaths.BrokerTopics {
		return nil // its children are listed
	}
	f := factsOf(z)
	if len(f) == 0 && d.all {
		f.add(subject{kind: znodeKind, name: z.Path}, existence, "")
	}
	return f
}

func (d *differ) compareNodes(was, is zkmeta.Znode) {
	if !bytes.Equal(was.Data, is.Data) || d.stats && (was.Data == nil) != (is.Data == nil) {
		if !d.record(factsOf(was), factsOf(is)) {
			raw := fact{subject{kind: znodeKind, name: is.Path}, "data", true}
			d.record(facts{raw: payloadText(was.Data)}, facts{raw: payloadText(is.Data)})
		}
	}
	if d.stats && was.Stat != is.Stat && !implied(was) && !implied(is) {
		before, after := facts{}, facts{}
		before.addStat(was)
		after.addStat(is)
		d.record(before, after)
	}
}

// record keeps the facts that differ, and reports whether there are any.
func (d *differ) record(was, is facts) (differs bool) {
	for _, side := range []facts{was, is} {
		for f := range side {
			before, inA := was[f]
			after, inB := is[f]
			if f.detail && !d.all || inA == inB && (before == after || f.field == existence) {
				continue
			}
			diff := Difference{About: f.about.String(), Field: f.field}
			if inA {
				diff.Was = new(before)
			}
			if inB {
				diff.Is = new(after)
			}
			d.found[f], differs = diff, true
		}
	}
	return differs
}

// redundant reports whether a difference follows from its subject being gone, or
// from its topic or broker being new.
func (d *differ) redundant(f fact) bool {
	if f.about.kind == topicKind && f.about.number != wholeTopic {
		if _, ok := d.found[fact{about: subject{topicKind, f.about.name, wholeTopic}, field: existence}]; ok {
			return true
		}
	}
	e, ok := d.found[fact{about: f.about, field: existence}]
	switch {
	case !ok || f.field == existence:
		return false
	case e.Is == nil:
		return d.found[f].Is == nil
	case f.about.kind == brokerKind:
		return !d.all && f.field != "rack" && f.field != "endpoints" && !strings.HasPrefix(f.field, "config")
	}
	return !d.all && f.about.kind == topicKind && f.field == "id"
}

// PrintDiff writes a line for each subject of the differences from Diff.
func PrintDiff(w io.Writer, diffs []Difference) error {
	out := bufio.NewWriter(w)
	for len(diffs) > 0 {
		first := diffs[0]
		var parts []string
		for ; len(diffs) > 0 && diffs[0].About == first.About; diffs = diffs[1:] {
			parts = append(parts, diffs[0].text(first.Field == existence && first.Was == nil))
		}
		out.WriteString(report.Wrap(report.Printable(first.About)+"  ", "    ", strings.Join(parts, ", ")))
	}
	return out.Flush()
}

func (d Difference) text(subjectIsNew bool) string {
	switch {
	case d.Field == existence && d.Is == nil:
		return "gone"
	case d.Field == existence:
		return strings.TrimSuffix("new, "+*d.Is, ", ")
	case subjectIsNew && d.Was == nil:
		return report.Printable(d.Field) + " " + d.shown(d.Is)
	}
	return report.Printable(d.Field) + " " + d.shown(d.Was) + " -> " + d.shown(d.Is)
}

func (d Difference) shown(value *string) string {
	const limit = 80
	if value == nil {
		return "none"
	}
	text := []rune(report.Printable(cmp.Or(*value, `""`)))
	if slices.Contains([]string{"replicas", "adding", "removing", "ISR"}, d.Field) && strings.Trim(*value, "0123456789,") == "" {
		text = []rune("[" + *value + "]")
	}
	if len(text) > limit {
		return string(text[:limit]) + "..."
	}
	return string(text)
}
