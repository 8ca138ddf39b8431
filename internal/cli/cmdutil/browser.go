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
	words := browserCommand(runtime.GOOS, address)
	opener := exec.Command(words[0], words[1:]...)
	go func() { // some openers last as long as the browser
		if err := opener.Run(); err != nil {
			log.WithError(err).WithField("address", address).Warn("--open: no browser could be started; open the address yourself")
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
