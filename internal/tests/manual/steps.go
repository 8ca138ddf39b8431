package manual

import (
	"fmt"
	"html"
	"io"
	"net/http"
	"regexp"
	"slices"
	"strings"

	"github.com/zkcontroller/zkcontroller/internal/tests/testenv"
)

// stepMark matches a step's mark on the track of a replay, whose title is the step's sentence.
var stepMark = regexp.MustCompile(`aria-label="Step \d+" title="([^"]*)"`)

// awaitSteps waits until the replay on the dashboard's first page has the steps of want in their order.
func (r *Reader) awaitSteps(want []string) {
	err := testenv.Poll(testenv.Patience, func() error {
		steps, err := r.replay()
		if err != nil {
			return err
		}
		rest := steps
		for _, sentence := range want {
			pattern := patternOf(sentence)
			i := slices.IndexFunc(rest, func(step string) bool { return pattern.MatchString(words(step)) })
			if i < 0 {
				return fmt.Errorf("the replay lacks this step, or has it too early:\n%s\n\nIts steps are:\n%s", sentence, strings.Join(steps, "\n"))
			}
			rest = rest[i+1:]
		}
		return nil
	})
	if err != nil {
		r.Fatal(err)
	}
}

// replay returns the sentences of the replay on the dashboard's first page.
func (r *Reader) replay() ([]string, error) {
	client := http.Client{Timeout: testenv.Patience}
	response, err := client.Get("http://" + r.Dashboard + "/")
	if err != nil {
		return nil, err
	}
	defer response.Body.Close()
	page, err := io.ReadAll(response.Body)
	if err != nil {
		return nil, fmt.Errorf("reading the first page: %w", err)
	}
	var steps []string
	for _, mark := range stepMark.FindAllStringSubmatch(string(page), -1) {
		steps = append(steps, html.UnescapeString(mark[1]))
	}
	return steps, nil
}
