package advicetest

import (
	"context"
	"fmt"
	"maps"
	"regexp"
	"slices"
	"strings"
	"testing"
	"testing/synctest"

	"github.com/zkcontroller/zkcontroller/internal/inspect/report"
	"github.com/zkcontroller/zkcontroller/internal/inspect/zkmeta"
	"github.com/zkcontroller/zkcontroller/internal/tests/testenv"
	"github.com/zkcontroller/zkcontroller/zkpaths"
)

// Adviser returns the findings of a tool for a source.
type Adviser func(*testing.T, zkmeta.Source) []report.Finding

// CheckPartialKnowledge makes each znode that advise reads unreadable, and then damages it, one
// znode at a time. It fails the test if that leads to a destructive step that the intact tree does
// not get, other than the repair of the damaged znode.
func CheckPartialKnowledge(t *testing.T, tree *zkmeta.Tree, advise Adviser) {
	t.Helper()
	for z := range tree.Below("/") { // so that the version 0 of a failed read is never right
		z.Stat.Version++
		tree.Put(z)
	}
	seen := recorder{tree, map[string]bool{}}
	// Tools take a source other than a Tree for a live one, and may watch it for some seconds.
	synctest.Test(t, func(t *testing.T) { advise(t, seen) })
	known := destructiveSteps(advise(t, tree))
	for _, path := range slices.Sorted(maps.Keys(seen.paths)) {
		intact, ok := tree.Get(path)
		if !ok || intact.Code != zkpaths.OK {
			continue
		}
		for _, v := range variants(intact) {
			tree.Put(v.Znode)
			for _, s := range destructiveSteps(advise(t, tree)) {
				if !slices.ContainsFunc(known, s.noWorseThan) && !(v.Code == zkpaths.OK && s.repairs(path)) {
					t.Errorf("only if %s is %s: %s", path, v.how, s)
				}
			}
		}
		tree.Put(intact)
	}
}

// CheckNoWorse fails the test for each destructive step that a tool advises only when it knows less.
func CheckNoWorse(t *testing.T, informed, partial []report.Finding, circumstance string) {
	t.Helper()
	known := destructiveSteps(informed)
	for _, s := range destructiveSteps(partial) {
		if !slices.ContainsFunc(known, s.noWorseThan) {
			t.Errorf("only if %s: %s\nknowing less:%s\nknowing all:%s", circumstance, s, advice(partial, s.finding.Name), advice(informed, s.finding.Name))
		}
	}
}

// advice returns the remedies of the findings with a name, a line for each.
func advice(findings []report.Finding, name string) string {
	var b strings.Builder
	for _, f := range findings {
		for _, r := range f.Remedy {
			if f.Name == name {
				fmt.Fprintf(&b, "\n  %s: if %q: %s $ %s", f.About, r.If, r.Do, r.Run)
			}
		}
	}
	return b.String()
}

// recorder notes the paths that are read.
type recorder struct {
	*zkmeta.Tree
	paths map[string]bool
}

func (r recorder) Read(ctx context.Context, reads []zkpaths.Read) ([]zkpaths.Node, error) {
	for _, read := range reads {
		r.paths[read.Path] = true
	}
	return r.Tree.Read(ctx, reads)
}

// variant is a znode that tells less than the original.
type variant struct {
	zkmeta.Znode
	how string
}

func variants(z zkmeta.Znode) []variant {
	denied, cut, empty := variant{z, "unreadable"}, variant{z, "cut off"}, variant{z, "empty"}
	denied.Code, cut.Data, empty.Data = zkpaths.NoAuth, []byte(`{"version":`), nil
	switch {
	case len(z.Data) == 0:
		return []variant{denied}
	case !testenv.Full(), strings.HasPrefix(z.Path, zkpaths.Config+"/"): // an empty configuration is a valid one
		return []variant{denied, cut}
	}
	return []variant{denied, cut, empty}
}

// step is a command that writes, or an instruction to destroy something by hand.
type step struct {
	finding   report.Finding
	condition string
	action    string
	warned    bool // the remedy says what to repair first
}

func (s step) String() string {
	return fmt.Sprintf("%s: if %q, warned %v: %.300s", s.finding.Name, s.condition, s.warned, s.action)
}

var (
	readsOnly     = regexp.MustCompile(`^zkcontroller (doctor|rehearse|timeline|reassign generate|zk (acl|get|ls))\b[^|]*$`)
	destroys      = regexp.MustCompile(`(?i)\b(are lost|lose|delete|discard\w*|drop|empty|remove|lower|roll back|move the directory|start a new one|format)\b`)
	withheld      = regexp.MustCompile(`\((no commands|not through ZooKeeper)`)
	addedWarnings = regexp.MustCompile(`(?s)^FIRST (check|copy|repair every) .*?; then |; (then run doctor again|BEFORE the election|Kafka's controller should be idle|leave the election|(ALL RECORDS|the records) of \S+-\d).*`)
	// What does not change the effect of a command: the way to the cluster, the time in new producer ids, and the name of a plan's directory.
	incidental = regexp.MustCompile(` --(?:bootstrap-server|zookeeper) \S+|,"block_(?:start|end)":"\d{15,}"|(plan-\S+)-[[:xdigit:]]+\b`)
)

const uncleanElection = " elect unclean "

func destructiveSteps(findings []report.Finding) (steps []step) {
	for _, f := range findings {
		var course report.Remedy
		for _, r := range f.Remedy {
			r.Do = strings.TrimPrefix(r.Do, Unmounted+"; ") // its word "empty" destroys nothing
			if r.Do != "" {
				course = r
				if r.Course != nil && len(r.When) > 0 && r.When[0].Fact == report.Otherwise { // which questions precede it may differ
					course.If = strings.TrimPrefix(strings.TrimPrefix(r.If, "not"), ", and ")
				}
			}
			s := step{finding: f, condition: course.If, warned: strings.Contains(course.Do, "BEFORE") || strings.Contains(course.Do, "leave the election")}
			switch {
			case strings.Contains(r.Run, uncleanElection): // how partitions are grouped depends on what is known of their logs
				for _, about := range f.All {
					s.action, s.condition = "zkcontroller"+uncleanElection+about, conditionFor(course, about)
					steps = append(steps, s)
				}
			case r.Run != "" && !readsOnly.MatchString(r.Run):
				s.action = incidental.ReplaceAllString(r.Run, "$1")
				steps = append(steps, s)
			case destroys.MatchString(strings.ReplaceAll(addedWarnings.ReplaceAllString(r.Do, ""), "do not delete", "")) && (r.Course == nil || !r.Question) && !withheld.MatchString(r.Do):
				do, _, _ := strings.Cut(addedWarnings.ReplaceAllString(r.Do, ""), " (") // they make no other action
				for _, about := range f.All {                                           // unlike a command, the text does not name what it destroys
					s.action = about + ": " + do
					steps = append(steps, s)
				}
			}
		}
	}
	return steps
}

// conditionFor returns the condition of a remedy for several partitions, without the parts that concern only the others.
func conditionFor(r report.Remedy, partition string) string {
	if r.Course == nil {
		return r.If
	}
	condition := r.If
	for _, part := range r.When {
		if len(part.Partitions) > 0 && !slices.Contains(part.Partitions, partition) {
			condition = strings.Replace(condition, ", and "+part.Says, "", 1)
		}
	}
	return condition
}

// noWorseThan reports whether s does the same as other, and has lost neither its condition nor its warning.
func (s step) noWorseThan(other step) bool {
	if other.finding.Name == "election-overdue" && other.finding.About == s.finding.About && strings.Contains(s.action, uncleanElection) {
		return true // the configuration allows that election, and the new controller would hold it
	}
	own := strings.Split(s.condition, ", and ")
	asCareful := other.condition == "" || !slices.ContainsFunc(strings.Split(other.condition, ", and "), func(part string) bool { return !slices.Contains(own, part) })
	return s.action == other.action && asCareful && (s.warned || !other.warned)
}

// repairs reports whether s belongs to a finding about a damaged znode, and changes only that one.
func (s step) repairs(path string) bool {
	names := func(e report.Evidence) bool {
		start, shortened := strings.CutSuffix(e.Path, "...") // as the name of a token is
		return e.Path == path || shortened && strings.HasPrefix(path, start)
	}
	if !slices.ContainsFunc(s.finding.Evidence, names) {
		return false
	}
	return !strings.Contains(s.action, "zkcontroller ") || strings.Contains(s.action, " "+path+" ") ||
		strings.Contains(s.action, " '"+path+"' ") || s.action == report.Command("zk", "delete", zkpaths.Controller)
}
