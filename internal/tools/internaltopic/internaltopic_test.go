package internaltopic

import "testing"

func TestOnlyInternalTopicsMustStayCompacted(t *testing.T) {
	for path, want := range map[string]string{
		"/config/topics/__consumer_offsets":  "compact",
		"/config/topics/__transaction_state": "compact",
		"/config/topics/orders":              "",
		"/config/clients/__consumer_offsets": "",
	} {
		if got := LeastConfig(path)["cleanup.policy"]; got != want {
			t.Errorf("%s: got %q, want %q", path, got, want)
		}
	}
}
