package admincmd

import (
	"fmt"
	"io"
	"testing"

	"github.com/zkcontroller/zkcontroller/internal/tools/clusteradmin"
)

func TestNamesAreNotMatchedAgainstEveryTopic(t *testing.T) {
	s := &topicSelection{names: map[string]bool{}}
	var topics []clusteradmin.Topic
	comparisons := 0
	for i := range 100 {
		topics = append(topics, clusteradmin.Topic{Name: fmt.Sprint("t", i)})
		word := fmt.Sprint("t", 2*i)
		s.add(topicPattern{word: word, matches: func(name string) bool {
			comparisons++
			return name == word
		}})
	}
	missing, selected := s.unmatched(topics, io.Discard), s.filter(topics)
	if len(missing) != 50 || len(selected) != 50 || comparisons > len(topics) {
		t.Errorf("%d missing and %d selected after %d comparisons", len(missing), len(selected), comparisons)
	}
}
