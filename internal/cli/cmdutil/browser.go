package cmdutil

import (
	"os/exec"
	"runtime"

	"github.com/sirupsen/logrus"
	"github.com/spf13/cobra"
)

// OpenFlag adds --open, for OpenBrowser.
func OpenFlag(cmd *cobra.Command) *bool {
	return cmd.Flags().Bool("open", false, "open the dashboard in a browser")
}

// OpenBrowser asks the desktop to show a page. It only warns if that fails, since the address has been printed.
func OpenBrowser(address string, log logrus.FieldLogger) {
	opener := exec.Command("xdg-open", address)
	if runtime.GOOS == "darwin" {
		opener = exec.Command("open", address)
	}
	go func() { // some openers last as long as the browser
		if err := opener.Run(); err != nil {
			log.WithError(err).WithField("address", address).Warn("--open: no browser could be started; open the address yourself")
		}
	}()
}
