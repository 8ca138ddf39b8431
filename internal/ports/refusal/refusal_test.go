package refusal

import (
	"strconv"
	"strings"
	"testing"

	"github.com/zkcontroller/zkcontroller/kafka"
)

func TestReportsAreBounded(t *testing.T) {
	var notes []string
	r := Reports{Note: func(_ kafka.BrokerID, sentence string) { notes = append(notes, sentence) }}
	for i := range 4 * maxReports {
		r.Add(kafka.BrokerID(i), strconv.Itoa(i/2)+strings.Repeat("\n", 30000), "is refused")
	}
	last := notes[len(notes)-1]
	if len(notes) != maxReports || !strings.HasPrefix(last, `client "99\n`) || !strings.HasSuffix(last, "not reported)") || len(last) > 1000 {
		t.Errorf("%d notes, the last: %s", len(notes), last)
	}
}
