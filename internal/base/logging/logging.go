// Package logging adds to logrus a logger that writes nothing and a limit on repeated messages.
package logging

import (
	"io"

	"github.com/sirupsen/logrus"
)

// Discard returns a logger that writes nothing. Its level still decides which lines reach hooks.
func Discard(level logrus.Level) *logrus.Logger {
	log := logrus.New()
	log.SetOutput(io.Discard)
	log.SetLevel(level)
	return log
}

// OrDiscard returns log, or if it is nil a logger that neither formats nor writes lines.
func OrDiscard(log logrus.FieldLogger) logrus.FieldLogger {
	if log == nil {
		return Discard(logrus.PanicLevel)
	}
	return log
}
