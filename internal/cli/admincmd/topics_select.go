package admincmd

import (
	"context"
	"fmt"
	"io"
	"path"
	"regexp"
	"slices"
	"strings"

	"github.com/spf13/cobra"

	"github.com/zkcontroller/zkcontroller/internal/base/slicesx"
	"github.com/zkcontroller/zkcontroller/internal/cli/cmdutil"
	"github.com/zkcontroller/zkcontroller/internal/inspect/report"
	"github.com/zkcontroller/zkcontroller/internal/tools/clusteradmin"
	"github.com/zkcontroller/zkcontroller/kafka"
)

const patternHelp = `Without an argument, all topics are shown. A pattern is a glob, as in a shell:
* stands for any text, ? for one character, and [a-c] for one of a range.`

// topicSelection says which topics a command shows.
type topicSelection struct {
	patterns        []topicPattern  // all, in the order given
	names           map[string]bool // the patterns that are plain names, of which there may be thousands
	wildcards       []topicPattern  // the other patterns
	excludeInternal bool
	ifExists        bool
}

// topicPattern is a name, a glob, or the regular expression of Kafka's --topic.
type topicPattern struct {
	word    string
	matches func(name string) bool
	isRegex bool
}

func selectionFlags(cmd *cobra.Command) *topicSelection {
	s := &topicSelection{names: map[string]bool{}}
	cmdutil.TopicArguments(cmd)
	cmd.Flags().BoolVar(&s.excludeInternal, "exclude-internal", false, "leave out Kafka's own topics")
	cmd.PreRunE = func(cmd *cobra.Command, args []string) error {
		for _, word := range args {
			p, err := globPattern(word)
			if err != nil {
				return err
			}
			s.add(p)
		}
		for _, word := range cmdutil.FlagsOf(cmd).List("topic") {
			p, err := regexPattern(word)
			if err != nil {
				return cmdutil.UsageError("--topic %q is neither a name nor a regular expression (%w); give a pattern such as 'orders*' as an argument", word, err)
			}
			s.add(p)
		}
		return nil
	}
	return s
}

func (s *topicSelection) add(p topicPattern) {
	s.patterns = append(s.patterns, p)
	if isName(p.word) {
		s.names[p.word] = true
	} else {
		s.wildcards = append(s.wildcards, p)
	}
}

// isName reports whether word is taken literally, so that a.b does not also select a-b.
func isName(word string) bool { return kafka.ValidTopicName(word) == "" }

func globPattern(word string) (topicPattern, error) {
	if _, err := path.Match(word, ""); err != nil || word == "" {
		return topicPattern{}, cmdutil.UsageError("%q is neither a topic nor a pattern such as 'orders*'", word)
	}
	return topicPattern{word: word, matches: func(name string) bool {
		ok, _ := path.Match(word, name)
		return ok
	}}, nil
}

func regexPattern(word string) (topicPattern, error) {
	if isName(word) {
		return globPattern(word)
	}
	re, err := regexp.Compile(word)
	if err != nil {
		return topicPattern{}, err
	}
	re.Longest()
	return topicPattern{word: word, isRegex: true, matches: func(name string) bool { return re.FindString(name) == name }}, nil
}

var regexSyntax = regexp.MustCompile(`\.[*+?]|[|+(){}$\\]|^\^`)

// hint returns advice if p seems to be written in the other syntax, and else "". A pattern
// that matches gets it only if the other syntax would match more of the names.
func (p topicPattern) hint(names []string) string {
	other, err := regexPattern(p.word)
	if p.isRegex {
		other, err = globPattern(p.word)
	}
	found := slices.ContainsFunc(names, p.matches)
	more := err == nil && slices.ContainsFunc(names, func(name string) bool { return other.matches(name) && !p.matches(name) })
	switch {
	case p.isRegex && more && !found:
		return "--topic takes a regular expression; give a glob as an argument, without --topic"
	case p.isRegex, !regexSyntax.MatchString(p.word), found && !more:
		return ""
	}
	glob := strings.NewReplacer(".*", "*", ".+", "?*", `\.`, ".").Replace(strings.TrimSuffix(strings.TrimPrefix(p.word, "^"), "$"))
	if regexSyntax.MatchString(glob) {
		return "patterns are globs such as 'orders*', not regular expressions"
	}
	return fmt.Sprintf("patterns are globs, not regular expressions; try '%s'", glob)
}

func (s *topicSelection) list(ctx context.Context, admin clusteradmin.Reader, notes io.Writer) ([]clusteradmin.Topic, error) {
	topics, err := admin.ListTopics(ctx)
	if err != nil {
		return nil, err
	}
	if err := s.refuseLists(topics); err != nil {
		return nil, err
	}
	for _, err := range s.unmatched(topics, notes) {
		report.PrintLine(notes, "note:", err)
	}
	return s.filter(topics), nil
}

func (s *topicSelection) describe(ctx context.Context, admin clusteradmin.Reader, notes io.Writer) ([]clusteradmin.Topic, error) {
	var words []string
	all := len(s.patterns) == 0
	for _, p := range s.patterns {
		words, all = append(words, p.word), all || !isName(p.word)
	}
	topics, err := admin.DescribeTopics(ctx, slicesx.Distinct(words), all)
	if clusteradmin.NotAuthorized(err) {
		report.PrintLine(notes, "warning:", err)
	} else if err != nil {
		return nil, err
	}
	if err := s.refuseLists(topics); err != nil {
		return nil, err
	}
	if missing := s.unmatched(topics, notes); len(missing) > 0 && !s.ifExists {
		return nil, missing[0]
	}
	return s.filter(topics), nil
}

// unmatched returns an error for each pattern that matches no topic, and prints the hints for the others.
func (s *topicSelection) unmatched(topics []clusteradmin.Topic, notes io.Writer) (missing []error) {
	names := namesOf(topics)
	exists := slicesx.Set(names)
	for _, p := range s.patterns {
		hint, found := "", exists[p.word]
		if !isName(p.word) {
			hint, found = p.hint(names), slices.ContainsFunc(names, p.matches)
		}
		switch {
		case !found && hint != "":
			missing = append(missing, fmt.Errorf("topic %s: %w; %s", p.word, clusteradmin.ErrTopicMissing, hint))
		case !found:
			missing = append(missing, fmt.Errorf("topic %s: %w", p.word, clusteradmin.ErrTopicMissing))
		case hint != "":
			report.PrintLine(notes, "note:", p.word+":", hint)
		}
	}
	return missing
}

func (s *topicSelection) filter(topics []clusteradmin.Topic) []clusteradmin.Topic {
	return slices.DeleteFunc(topics, func(t clusteradmin.Topic) bool {
		excluded := s.excludeInternal && t.Internal()
		return excluded || !s.selects(t.Name)
	})
}

func (s *topicSelection) selects(name string) bool {
	return len(s.patterns) == 0 || s.names[name] || slices.ContainsFunc(s.wildcards, func(p topicPattern) bool { return p.matches(name) })
}
