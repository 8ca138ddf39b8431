package adminport

import (
	"io"
	"net/http"
	"os"
	"strings"

	"github.com/zkcontroller/zkcontroller/internal/rules/configkeys"
)

// serveCmdline is pprof.Cmdline without secrets.
func serveCmdline(w http.ResponseWriter, _ *http.Request) {
	w.Header().Set("X-Content-Type-Options", "nosniff")
	w.Header().Set("Content-Type", "text/plain; charset=utf-8")
	_, _ = io.WriteString(w, strings.Join(withoutSecrets(os.Args), "\x00")) // the client is gone if this fails
}

// withoutSecrets hides the value of each KEY=VALUE that may be a secret. It does not depend on the
// flag, because a program that embeds a server has flags of its own.
func withoutSecrets(args []string) (shown []string) {
	for _, arg := range args {
		if arg == "--" { // what follows is the user's command, in which we cannot recognize a secret
			return append(shown, arg, configkeys.Hidden)
		}
		flag, setting := "", arg
		if name, value, ok := strings.Cut(arg, "="); ok && strings.HasPrefix(arg, "-") {
			flag, setting = name+"=", value
		}
		if key, value, ok := strings.Cut(setting, "="); ok {
			setting = key + "=" + configkeys.Printable(strings.TrimSpace(key), value)
		}
		shown = append(shown, flag+setting)
	}
	return shown
}
