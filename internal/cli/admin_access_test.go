package cli

import (
	"fmt"
	"net/http"
	"strings"
	"testing"

	"github.com/zkcontroller/zkcontroller/internal/tests/certtest"
)

// askAdminPort sends a request as a program does, to the port at admin under the name host.
func askAdminPort(t *testing.T, admin, route, host string, header ...string) int {
	t.Helper()
	method, path, _ := strings.Cut(route, " ")
	r, err := http.NewRequestWithContext(t.Context(), method, "http://"+admin+path, nil)
	if err != nil {
		t.Fatal(err)
	}
	r.Host, r.Close = host, true
	if header != nil {
		r.Header.Set(header[0], header[1])
	}
	resp, err := http.DefaultClient.Do(r)
	if err != nil {
		t.Fatal(err)
	}
	resp.Body.Close()
	return resp.StatusCode
}

func TestAdminPortIsNoWayAroundALogin(t *testing.T) {
	t.Setenv("GORACE", "atexit_sleep_ms=0")
	ca := certtest.NewAuthority(t)
	stores := fmt.Sprintf("ssl.truststore.type=PEM\nssl.keystore.type=PEM\nssl.truststore.location=%s\nssl.keystore.location=%s",
		ca.TrustStore(t, certtest.PEM), ca.Issue(t, "node").KeyStore(t, certtest.PEM))
	const (
		plaintext  = "listeners=PLAINTEXT://127.0.0.1:0"
		onlySSL    = "listeners=SSL://127.0.0.1:0\nsecurity.inter.broker.protocol=SSL\nssl.client.auth=required\n"
		both       = "listeners=PLAINTEXT://127.0.0.1:0,SSL://127.0.0.1:0\n"
		authorizer = "\nauthorizer.class.name=kafka.security.authorizer.AclAuthorizer\nsuper.users=User:ANONYMOUS"
	)
	for _, tc := range []struct {
		name, settings string
		open, warns    bool
	}{
		{"no security", plaintext, true, false},
		{"SSL beside PLAINTEXT", both + stores, true, true},
		{"only SSL", onlySSL + stores, false, false},
		{"PLAINTEXT with an authorizer", plaintext + authorizer, false, false},
	} {
		for _, command := range []string{"run", "broker"} {
			t.Run(command+" with "+tc.name, func(t *testing.T) {
				n := securedNodes{t, &awaitedLog{seen: func() {}}}
				admin := n.freeAddress()
				stop := n.start(command, emptyZooKeeper(t), "--admin", admin, "--config", n.file(tc.settings, "broker.id=1", "controlled.shutdown.enable=false"))
				status, timeline, fault := http.StatusOK, "exit 0|no event matches", "exit 0"
				if !tc.open {
					const refusal = "exit 4: .*zkc.admin.listener.*dashboard --event-log FILE"
					status, timeline, fault = http.StatusForbidden, refusal, refusal
				}
				n.until(timeline, "timeline", "show", "--admin", admin)
				if command == "broker" {
					n.until(fault, "fault", "status", "1", "--admin", admin)
				}
				for route, want := range map[string]int{"GET /": status, "GET /api/v1/znodes/": status, "GET /debug/pprof/cmdline": status,
					"GET /metrics": http.StatusOK, "GET /livez": http.StatusOK} {
					if got := askAdminPort(t, admin, route, "localhost"); got != want {
						t.Errorf("%s: status %d, want %d", route, got, want)
					}
				}
				if got := askAdminPort(t, admin, "GET /readyz", "localhost"); got == http.StatusForbidden {
					t.Error("the readiness probe is refused")
				}
				if got := askAdminPort(t, admin, "POST /fault", "localhost", "Sec-Fetch-Site", "cross-site"); tc.warns && got != http.StatusForbidden {
					t.Errorf("a web page gets status %d", got)
				}
				stop()
				if warned := strings.Contains(n.log.String(), "asks for no credentials"); warned != tc.warns {
					t.Errorf("warned of the open port: %t:\n%s", warned, n.log)
				}
			})
		}
	}
}

func TestAdminPortOfDevRefusesAWebsitesName(t *testing.T) {
	c, _ := devWithRoutes(t, "--brokers", "1", "--topic", "orders:1:1", "--allow-host", "ci.example.com,Kafka.test")
	for _, path := range []string{"/fixture/timeline", "/fixture/partitions/orders/0", "/fixture/records/orders", "/fault", "/debug/pprof/cmdline", "/api/v1/events"} {
		for host, want := range map[string]int{"example.org": http.StatusForbidden, "kafka:9097": http.StatusOK, "ci.example.com:9097": http.StatusOK, "kafka.test": http.StatusOK} {
			if got := askAdminPort(t, c.admin, "GET "+path, host); got != want {
				t.Errorf("%s at %s: status %d, want %d", path, host, got, want)
			}
		}
	}
}
