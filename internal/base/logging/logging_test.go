package logging

import (
	"io"
	"testing"

	"github.com/sirupsen/logrus"
)

func TestOrDiscard(t *testing.T) {
	if own := logrus.New(); OrDiscard(own) != own {
		t.Error("the caller's logger was replaced")
	}
	if log := OrDiscard(nil).(*logrus.Logger); log.Out != io.Discard || log.IsLevelEnabled(logrus.ErrorLevel) {
		t.Errorf("the default logger writes to %T at level %v", log.Out, log.Level)
	}
}
