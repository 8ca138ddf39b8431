package scenario

import (
	"strings"
	"testing"
)

func TestUnknownOptionIsRefused(t *testing.T) {
	s, err := New(nil)
	if err != nil {
		t.Fatal(err)
	}
	if _, err := s.Play("api alter 1 t-0 irs=1"); err == nil || !strings.Contains(err.Error(), `no option "irs"`) {
		t.Errorf("got %v", err)
	}
}
