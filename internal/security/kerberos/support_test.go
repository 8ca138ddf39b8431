package kerberos

import (
	"context"
	"errors"
	"net"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/jcmturner/gokrb5/v8/keytab"

	"github.com/zkcontroller/zkcontroller/internal/security/sasl"
	"github.com/zkcontroller/zkcontroller/internal/tests/leaks"
)

func TestMain(m *testing.M) { leaks.Exit(m.Run()) }

func must[T any](v T, err error) T {
	if err != nil {
		panic(err)
	}
	return v
}

func write(t testing.TB, path, text string) string {
	t.Helper()
	if err := os.WriteFile(path, []byte(text), 0o600); err != nil {
		t.Fatal(err)
	}
	return path
}

func temp(t testing.TB, text string) string {
	return write(t, filepath.Join(t.TempDir(), "a file"), text)
}

func content(path string) string { return string(must(os.ReadFile(path))) }

// confFlag returns Java's flag for a krb5.conf of the realm R.TEST with these KDCs.
func confFlag(t testing.TB, kdcs ...string) string {
	text := "[libdefaults]\ndefault_realm = R.TEST\ndns_lookup_kdc = no\n[realms]\nR.TEST = {\nkdc = " + strings.Join(kdcs, "\nkdc = ") + "\n}\n"
	return "-Djava.security.krb5.conf=" + write(t, filepath.Join(t.TempDir(), "krb5.conf"), text)
}

// keytabOf returns a keytab with one key of a principal of R.TEST for each type, in rising versions.
func keytabOf(name string, etypes ...int32) *keytab.Keytab {
	file := keytab.New()
	for i, etype := range etypes {
		if err := file.AddEntry(name, "R.TEST", "password", time.Unix(1, 0), uint8(i+1), etype); err != nil {
			panic(err)
		}
	}
	return file
}

func keytabFile(t testing.TB, name string, etypes ...int32) string {
	return temp(t, string(must(keytabOf(name, etypes...).Marshal())))
}

func withKeytab(path, name string) map[string]string {
	return map[string]string{"useKeyTab": "true", "keyTab": path, "principal": name, "storeKey": "true"}
}

func withCache(name string) map[string]string {
	return map[string]string{"useTicketCache": "true", "ticketCache": name}
}

// asWritten makes the address the server's principal.
func asWritten(_ context.Context, address string) (string, error) { return address, nil }

// shift sets a client's clock, which keeps running, to differ from the system's by d.
func shift(c *Client, d time.Duration) { c.store().now = func() time.Time { return time.Now().Add(d) } }

// freeze stops a client's clock, and returns what advances it.
func freeze(c *Client) (advance func(time.Duration)) {
	now := time.Now()
	c.store().now = func() time.Time { return now }
	return func(d time.Duration) { now = now.Add(d) }
}

// wantError checks that err is one line with a cause and a remedy that has all the words.
func wantError(t testing.TB, err error, unreachable bool, words ...string) {
	t.Helper()
	e, ok := errors.AsType[*sasl.LoginError](err)
	if !ok || e.Unreachable != unreachable || e.Cause == "" || e.Remedy == "" || strings.Contains(e.Error(), "\n") {
		t.Errorf("got %#v, want a LoginError with %q (unreachable: %v)", err, words, unreachable)
		return
	}
	for _, word := range words {
		if !strings.Contains(e.Error(), word) {
			t.Errorf("%q lacks %q", e, word)
		}
	}
}

// zone is a resolver that answers from a table.
type zone map[string][]string

func (z zone) LookupHost(_ context.Context, host string) ([]string, error) {
	if net.ParseIP(host) != nil {
		return []string{host}, nil
	}
	return z[strings.ToLower(strings.TrimSuffix(host, "."))], nil
}

func (z zone) LookupAddr(_ context.Context, ip string) ([]string, error) { return z[ip], nil }

func (z zone) LookupSRV(_ context.Context, service, proto, name string) (_ string, records []*net.SRV, err error) {
	for _, target := range z["_"+service+"._"+proto+"."+name] {
		records = append(records, &net.SRV{Target: target, Port: 88})
	}
	if records == nil {
		err = &net.DNSError{Err: "no such host", IsNotFound: z != nil}
	}
	return "", records, err
}
