package cmdutil

import (
	"fmt"
	"io"
	"os/exec"
	"runtime"

	"github.com/sirupsen/logrus"
	"github.com/spf13/cobra"
)

// OpenFlag adds --open, for OpenBrowser.
func OpenFlag(cmd *cobra.Command) *bool {
	return cmd.Flags().Bool("open", false, "open the dashboard in a browser, or print its URL")
}

// OpenBrowser asks the desktop to show a page. A machine without a browser is nothing to warn
// about: the address is then printed to w, from another goroutine.
func OpenBrowser(address string, w io.Writer, log logrus.FieldLogger) {
	words := browserCommand(runtime.GOOS, address)
	opener := exec.Command(words[0], words[1:]...)
	go func() { // some openers last as long as the browser
		if err := opener.Run(); err != nil {
			log.WithError(err).WithField("command", words[0]).Info("no browser could be started")
			fmt.Fprintf(w, "No browser could be started. The dashboard is at %s\n", address)
		}
	}()
}

func browserCommand(goos, address string) []string {
	switch goos {
	case "darwin":
		return []string{"open", address}
	case "windows": // not "cmd /c start", whose shell would interpret & in the address
		return []string{"rundll32", "url.dll,FileProtocolHandler", address}
	}
	return []string{"xdg-open", address}
}
