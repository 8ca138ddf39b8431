package admincmd

import (
	"context"
	"errors"
	"fmt"
	"io"
	"path"
	"slices"
	"strings"

	"github.com/zkcontroller/zkcontroller/internal/base/humanize"
	"github.com/zkcontroller/zkcontroller/internal/base/slicesx"
	"github.com/zkcontroller/zkcontroller/internal/inspect/report"
	"github.com/zkcontroller/zkcontroller/internal/tools/clusteradmin"
)

// kafkaPattern reads --topic as Kafka's tool does: as a regular expression in which a comma
// means "or", and which may have blanks, and quotes around it. Our commands select fewer
// topics by such a word, and use this only to fail instead of skipping the others.
func kafkaPattern(word string) (topicPattern, error) {
	return regexPattern(strings.Trim(strings.NewReplacer(",", "|", " ", "").Replace(word), `"'`))
}

// refuseLists fails if Kafka's tool would show a topic that the selection leaves out.
func (s *topicSelection) refuseLists(topics []clusteradmin.Topic) error {
	for _, p := range s.patterns {
		list, err := kafkaPattern(p.word)
		if !p.isRegex || err != nil {
			continue
		}
		skipped := func(name string) bool { return list.matches(name) && !s.selects(name) }
		if slices.ContainsFunc(namesOf(topics), skipped) {
			return fmt.Errorf("--topic %q: give one name or regular expression, without commas, blanks or quotes; try %s", p.word, report.Quote(list.word))
		}
	}
	return nil
}

// refusePattern is for a word that "delete" got in place of a name. It fails if the word
// stands for a topic, since --if-exists would otherwise report success and delete nothing.
func refusePattern(ctx context.Context, admin clusteradmin.Reader, word string, notes io.Writer) error {
	const takesNames = "this command takes names, not patterns or lists"
	topics, err := admin.ListTopics(ctx)
	if err != nil {
		return err
	}
	names := namesOf(topics)
	if slices.Contains(names, word) { // a znode that was made by hand
		return nil
	}
	pattern, err := kafkaPattern(word)
	if strings.HasPrefix(word, "*") { // no regular expression begins so
		pattern, err = globPattern(word)
	}
	if err != nil { // it may still match in Java, which has more syntax
		return errors.New(takesNames)
	}
	matching := slicesx.Filter(names, func(name string) bool {
		asGlob, _ := path.Match(word, name) // false if the word is not a glob
		return asGlob || pattern.matches(name)
	})
	if len(matching) > 0 {
		return fmt.Errorf("%s; name the topics that match: %s", takesNames, humanize.List(matching))
	}
	report.PrintLine(notes, "warning:", word, "matches no topic now, but", takesNames)
	return nil
}
