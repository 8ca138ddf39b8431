package cmdutil

import (
	"cmp"
	"errors"
	"fmt"
	"io"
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

// PrintLastError prints the error that ends the program. It takes one write, because a slow reader gets only the last.
func PrintLastError(w io.Writer, cmd *cobra.Command, err error) {
	if err == nil || errors.Is(err, ErrSilent) {
		return
	}
	var text strings.Builder
	logLastError(&text, cmd, err)
	fmt.Fprintln(&text, "zkcontroller:", report.ErrorText(err))
	fmt.Fprint(w, text.String())
}

// logLastError logs the error of a server whose log is JSON. A log collector may drop the plain line that follows.
func logLastError(w io.Writer, cmd *cobra.Command, err error) {
	if cmd.Annotations[Serving] == "" {
		return
	}
	// The error may be in the configuration itself. Only the flag and the variable are known then.
	format := cmp.Or(cmd.Annotations[logFormatAnnotation], FlagsOf(cmd).Text("log-format"), os.Getenv("ZKC_LOG_FORMAT"))
	if !strings.EqualFold(format, "json") {
		return
	}
	log := logrus.New()
	log.SetOutput(w)
	log.SetFormatter(jsonFormatter())
	log.WithFields(logrus.Fields{logrus.ErrorKey: report.ErrorText(err), "exit_code": ExitCode(err)}).Error("exiting")
}
