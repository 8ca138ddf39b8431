package consumergroup

import (
	"errors"
	"fmt"
	"maps"
	"regexp"
	"regexp/syntax"
	"slices"
	"time"

	"github.com/zkcontroller/zkcontroller/internal/base/humanize"
	"github.com/zkcontroller/zkcontroller/internal/rules/apierror"
)

// resolution has the topics that a pattern matched.
type resolution struct {
	topics  []string // sorted
	version int64    // a hash of the topics that existed
	at      int64    // ms
}

const (
	// matchInterval is the least time between two matchings of a group's patterns, as in Kafka.
	matchInterval = 10 * time.Second

	// Kafka has no limits, but matches on a thread of its own. The steps are those of the compiled pattern.
	maxPatternBytes = 8 << 10
	maxPatternSteps = 10_000
)

// checkPattern refuses a pattern that is new to the group and cannot be used. It may be nil.
func (g *Group) checkPattern(pattern *string) *Refusal {
	if pattern == nil || g.patterns[*pattern] > 0 {
		return nil
	}
	_, err := compile(*pattern)
	if e, ok := errors.AsType[*syntax.Error](err); ok {
		return Refuse(apierror.InvalidRegularExpression, "SubscribedTopicRegex `%s` is not a valid regular expression: %s.", *pattern, e.Code)
	}
	if err != nil {
		return Refuse(apierror.InvalidRegularExpression, "SubscribedTopicRegex is too large for this broker, which takes %d bytes, "+
			"and %d steps with repetitions written out; shorten it, or name the topics.", maxPatternBytes, maxPatternSteps)
	}
	return nil
}

var errTooLarge = errors.New("the pattern is too large")

// compile returns a function that reports whether a whole name matches a pattern.
func compile(pattern string) (func(name string) bool, error) {
	if len(pattern) > maxPatternBytes {
		return nil, errTooLarge
	}
	parsed, err := syntax.Parse(pattern, syntax.Perl)
	if err != nil {
		return nil, err
	}
	if steps(parsed) > maxPatternSteps {
		return nil, errTooLarge
	}
	// The user's own text cannot be wrapped: it may end within \Q.
	whole, err := regexp.Compile(`^(?:` + parsed.String() + `)$`)
	if err != nil {
		return nil, errTooLarge // only the added level of nesting can fail
	}
	return whole.MatchString, nil
}

// steps estimates the size of a compiled pattern without compiling it.
func steps(re *syntax.Regexp) int {
	n := 1
	if re.Op == syntax.OpLiteral {
		n = len(re.Rune)
	}
	for _, sub := range re.Sub {
		n += steps(sub)
	}
	if re.Op == syntax.OpRepeat {
		n *= max(re.Min, re.Max, 1)
	}
	return n
}

// matchedAt returns when the patterns were last matched, in ms, or 0.
func (g *Group) matchedAt() (at int64) {
	for _, r := range g.resolved {
		at = max(at, r.at)
	}
	return at
}

// matchPatterns finds the topics of all patterns if one is new, if topics have come or gone, or if RegexRefresh has
// passed. mayDescribe may be nil.
func (g *Group) matchPatterns(now time.Time, matchedAt int64, mayDescribe func(string) bool) {
	age := time.Duration(now.UnixMilli()-matchedAt) * time.Millisecond
	due := len(g.resolved) < len(g.patterns) || age > g.config.RegexRefresh
	if len(g.patterns) == 0 || age <= matchInterval || !due && g.matchedRevision == g.topics.Revision() {
		return
	}
	g.begin()
	g.matchedRevision = g.topics.Revision()
	all := g.topics.All()
	for i := range all {
		all[i].Partitions = 0 // they do not matter here
	}
	version := hashOf(all)
	for _, r := range g.resolved {
		due = due || r.version != version
	}
	if !due {
		return
	}
	reason, resolved := "", map[string]resolution{}
	for _, pattern := range slices.Sorted(maps.Keys(g.patterns)) {
		r := resolution{topics: matching(pattern, all, mayDescribe), version: version, at: now.UnixMilli()}
		if !slices.Equal(r.topics, g.resolved[pattern].topics) {
			reason = fmt.Sprintf("the pattern %.255q now matches %s", pattern, humanize.Counted(len(r.topics), "topic"))
		}
		resolved[pattern] = r
		g.write(g.patternRecord(pattern, r))
	}
	g.resolved = resolved
	g.raiseEpoch(reason)
}

func matching(pattern string, topics []Topic, mayDescribe func(string) bool) (names []string) {
	matches, err := compile(pattern)
	if err != nil { // only one from another coordinator's log
		return nil
	}
	for _, t := range topics {
		if matches(t.Name) && (mayDescribe == nil || mayDescribe(t.Name)) {
			names = append(names, t.Name)
		}
	}
	slices.Sort(names)
	return names
}

// dropUnusedPatterns forgets the topics of patterns that no member has any more.
func (g *Group) dropUnusedPatterns() {
	for _, pattern := range slices.Sorted(maps.Keys(g.resolved)) {
		if g.patterns[pattern] == 0 {
			g.begin()
			g.resolved = maps.Clone(g.resolved)
			delete(g.resolved, pattern)
			g.write(g.tombstone(patternKey, pattern))
		}
	}
}
