package admincmd

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"net/http"
	"strings"
	"time"

	"github.com/spf13/cobra"

	"github.com/zkcontroller/zkcontroller/internal/cli/cmdutil"
	"github.com/zkcontroller/zkcontroller/internal/node/errkind"
)

// checkReady is status --health --admin. It asks one server's /readyz, and so costs ZooKeeper no session.
func checkReady(cmd *cobra.Command, admin string, timeout time.Duration) error {
	for _, flag := range []string{"broker", "watch", "zookeeper", "bootstrap-server", "snapshot"} {
		if cmd.Flags().Changed(flag) {
			return cmdutil.UsageError("give --admin or --%s, not both: --admin asks one server whether it is ready", flag)
		}
	}
	transport, err := cmdutil.AdminTransport(cmd)
	if err != nil {
		return err
	}
	address, err := cmdutil.AdminAddress(admin, transport)
	if err != nil {
		return err
	}
	ctx, cancel := context.WithTimeout(cmd.Context(), timeout)
	defer cancel()
	req, err := http.NewRequestWithContext(ctx, http.MethodGet, "http://"+address+"/readyz", nil)
	if err != nil {
		return cmdutil.UsageError("--admin %s: %w", address, err)
	}
	resp, err := transport.RoundTrip(req)
	if err != nil {
		return cmp.Or(cmdutil.AdminRefusal(address, err),
			errkind.Unreachable.Errorf("no answer from --admin %s: %w; a server opens that port once it has reached ZooKeeper", address, err))
	}
	defer resp.Body.Close()
	body, _ := io.ReadAll(io.LimitReader(resp.Body, 4096)) // a cut answer is not "ok"
	switch answer := strings.TrimSpace(string(body)); {
	case resp.StatusCode == http.StatusOK && answer == "ok":
		return nil
	case resp.StatusCode == http.StatusServiceUnavailable:
		return errors.New("not ready: " + answer)
	}
	return fmt.Errorf("--admin %s has no health check (HTTP %d); give the admin port of run, broker or dev", address, resp.StatusCode)
}
