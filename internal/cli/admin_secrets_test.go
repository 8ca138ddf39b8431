package cli

import (
	"net/http"
	"regexp"
	"strings"
	"testing"

	"github.com/zkcontroller/zkcontroller/internal/tests/testenv"
	"github.com/zkcontroller/zkcontroller/zktest"
)

// Every local user can read the routes for programs.
func TestRoutesForProgramsServeNoSecret(t *testing.T) {
	t.Parallel()
	const secret = "hunter2"
	adminAddress := regexp.MustCompile(`probes and profiles" address="([^"]+)"`)
	for command, flags := range map[string][]string{
		"dev":    {"--brokers", "1", "--topic", "orders:1:1"},
		"run":    {"--broker-id", "1000", "--inter-broker-protocol-version", "2.6"},
		"broker": {"--ids", "1"},
	} {
		t.Run(command, func(t *testing.T) {
			t.Parallel()
			cmd := testenv.Command(t.Context(), installed(t), append([]string{command, "--admin", "0", "--log-level", "info",
				"--zookeeper", zktest.StartZooKeeper(t).Connect(), "--set", "num.partitions=2", "--set", "zkc.zk.digest=admin:" + secret,
				"--set=ssl.key.password=" + secret}, flags...)...)
			cmd.Env = append(cmd.Environ(), "TMPDIR="+t.TempDir())
			out := serveAsProcess(t, cmd)
			testenv.Eventually(t, "the admin port's address", func() bool {
				if strings.Contains(out.String(), "zkcontroller: ") {
					t.Fatal(out.String())
				}
				return adminAddress.MatchString(out.String())
			})
			port := dashboardClient{t, "http://" + adminAddress.FindStringSubmatch(out.String())[1]}

			port.want("GET /debug/pprof/cmdline", http.StatusOK, "\x00--set\x00num.partitions=2\x00--set\x00zkc.zk.digest=(hidden)\x00")
			for _, path := range []string{"/debug/pprof/cmdline", "/debug/pprof/", "/debug/pprof/goroutine?debug=2", "/debug/pprof/heap?debug=1",
				"/metrics", "/livez", "/readyz", "/fault", "/fixture/cluster", "/fixture/faults", "/fixture/timeline", "/fixture/lost-records"} {
				if status, body := port.do("GET "+path, ""); status == 0 || strings.Contains(body, secret) {
					t.Errorf("%s: status %d: %q", path, status, body)
				}
			}
		})
	}
}
