package dispatch

import (
	"testing"

	"github.com/sirupsen/logrus/hooks/test"

	"github.com/zkcontroller/zkcontroller/internal/base/logging"
)

// dev leaves out a line with an outcome, because it prints the controller's problem.
func TestWithheldTopicIsLoggedAsAProblem(t *testing.T) {
	log, lines := test.NewNullLogger()
	d := &Dispatcher{o: Options{Log: log}}
	d.reportInvalid([]string{"a b", "a b"})
	if all := lines.AllEntries(); len(all) != 1 || all[0].Data[logging.OutcomeField] != "ignored" {
		t.Errorf("the log has %v", all)
	}
}
