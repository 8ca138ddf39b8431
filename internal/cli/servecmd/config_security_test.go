package servecmd

import (
	"strings"
	"testing"

	"github.com/zkcontroller/zkcontroller/internal/config"
	"github.com/zkcontroller/zkcontroller/internal/node/nodesecurity"
	"github.com/zkcontroller/zkcontroller/internal/tests/certtest"
)

func TestNodeWarnsOfItsOwnCertificate(t *testing.T) {
	ca := certtest.NewAuthority(t)
	for _, tc := range []struct {
		option     certtest.Option
		host, want string
	}{
		{certtest.Hosts("localhost"), "localhost", ""},
		{certtest.Hosts("wrong.invalid"), "", ""},
		{certtest.Hosts("wrong.invalid"), "localhost", "wrong.invalid"},
		{certtest.Expired, "localhost", "expired on"},
	} {
		settings, err := nodesecurity.Load(nodesecurity.Source{Listeners: []string{"PLAINTEXT", "SSL"},
			Keys: map[string]string{"ssl.keystore.location": ca.Issue(t, "broker", tc.option).KeyStore(t, certtest.PEM)}})
		if err != nil {
			t.Fatal(err)
		}
		got := strings.Join(certificateWarnings(settings, []config.Endpoint{{Name: "PLAINTEXT"}, {Name: "SSL", Host: tc.host}}), "\n")
		if !strings.Contains(got, tc.want) || tc.want == "" && got != "" {
			t.Errorf("host %q: got %q, want %q", tc.host, got, tc.want)
		}
	}
}
