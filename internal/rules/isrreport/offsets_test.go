package isrreport

import (
	"encoding/json"
	"strings"
	"testing"
)

func TestOffsetsKeepEveryFieldThroughPacking(t *testing.T) {
	const want = `{"replicas":[{"broker":1,"log_end_offset":9007199254740993},{"broker":2147483647,"log_end_offset":-1,"lag_ms":4400}],` +
		`"high_watermark":3,"waiting_writes":4,"max_lag_ms":5,"min_isr":6,"raised_to":7,"released_writes":8}`
	var packed PackedOffsets
	if err := json.Unmarshal([]byte(want), &packed); err != nil {
		t.Fatal(err)
	}
	if got, err := json.Marshal(packed); err != nil || string(got) != want {
		t.Errorf("got %s (error: %v), want %s", got, err, want)
	}
}

func TestProposalWithoutOffsetsHasNoFieldForThem(t *testing.T) {
	for _, line := range []string{`{}`, `{"offsets":null}`, `{"offsets":{"high_watermark":3}}`} {
		var p Proposal
		if err := json.Unmarshal([]byte(line), &p); err != nil || p.Offsets.Unpack() != nil {
			t.Errorf("%s has the offsets %+v (error: %v)", line, p.Offsets.Unpack(), err)
		}
		if again, err := json.Marshal(p); err != nil || strings.Contains(string(again), "offsets") {
			t.Errorf("%s is written as %s (error: %v)", line, again, err)
		}
	}
}
