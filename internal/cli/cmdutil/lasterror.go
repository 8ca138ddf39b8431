package cmdutil

import (
	"cmp"
	"errors"
	"os"
	"strings"
	"time"

	"github.com/sirupsen/logrus"
	"github.com/spf13/cobra"

	"github.com/zkcontroller/zkcontroller/internal/inspect/report"
)

// logFormatAnnotation holds zkc.log.format once a server has read its configuration.
const logFormatAnnotation = "log-format"

func jsonFormatter() logrus.Formatter {
	return &logrus.JSONFormatter{TimestampFormat: time.RFC3339Nano, DisableHTMLEscape: true}
}

// LogLastError logs the error that ends a server whose log is JSON. A log collector may drop the plain line that follows.
func LogLastError(cmd *cobra.Command, err error) {
	if err == nil || errors.Is(err, ErrSilent) || cmd.Annotations[Serving] == "" {
		return
	}
	// The error may be in the configuration itself. Only the flag and the variable are known then.
	format := cmp.Or(cmd.Annotations[logFormatAnnotation], FlagsOf(cmd).Text("log-format"), os.Getenv("ZKC_LOG_FORMAT"))
	if !strings.EqualFold(format, "json") {
		return
	}
	log := logrus.New()
	log.SetOutput(cmd.ErrOrStderr())
	log.SetFormatter(jsonFormatter())
	log.WithFields(logrus.Fields{logrus.ErrorKey: report.ErrorText(err), "exit_code": ExitCode(err)}).Error("exiting")
}
