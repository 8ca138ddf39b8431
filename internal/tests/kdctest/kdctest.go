// Package kdctest runs realms of MIT Kerberos for tests. They listen on 127.0.0.1, keep their
// files in the test's directory, and neither ask DNS nor read the system's krb5.conf.
package kdctest

import (
	"context"
	"fmt"
	"net"
	"os"
	"os/exec"
	"path/filepath"
	"strconv"
	"strings"
	"testing"
	"time"

	"github.com/zkcontroller/zkcontroller/internal/tests/testenv"
)

// Realm is a realm with one KDC, which ends with the test.
type Realm struct {
	Name string
	Conf string // the path of its krb5.conf, in which it is the default realm
	Addr string // the KDC's HOST:PORT, for TCP

	t      testing.TB
	dir    string
	others []*Realm
	kdc    *testenv.Process
}

// Start requires testenv.Kerberos and starts a realm. settings are further lines of the realm's
// block in kdc.conf, such as "max_life = 5s". Accounts need pre-authentication.
func Start(t testing.TB, name string, settings ...string) *Realm {
	t.Helper()
	testenv.Require(t, testenv.Kerberos)
	dir := t.TempDir()
	r := &Realm{Name: name, Conf: filepath.Join(dir, "krb5.conf"), t: t, dir: dir,
		Addr: net.JoinHostPort("127.0.0.1", strconv.Itoa(testenv.FreePort(t)))}
	// The first value of a key counts. UDP is off, since FreePort holds that port.
	r.write("kdc.conf", fmt.Sprintf(`[kdcdefaults]
kdc_listen = ""
kdc_tcp_listen = %[2]s
[realms]
%[1]s = {
%[4]s
database_name = %[3]s/principal
key_stash_file = %[3]s/stash
max_life = 10h
max_renewable_life = 7d
default_principal_flags = +preauth
supported_enctypes = aes256-cts-hmac-sha1-96:normal aes128-cts-hmac-sha1-96:normal
}
[logging]
default = FILE:%[3]s/log
`, name, r.Addr, dir, strings.Join(settings, "\n")))
	r.writeConf()
	r.run("kdb5_util", "-r", name, "create", "-s", "-P", "master password")
	r.Restart()
	return r
}

func (r *Realm) write(name, text string) {
	r.t.Helper()
	if err := os.WriteFile(filepath.Join(r.dir, name), []byte(text), 0o600); err != nil {
		r.t.Fatal(err)
	}
}

func (r *Realm) writeConf() {
	text := "[libdefaults]\ndefault_realm = " + r.Name + `
dns_lookup_kdc = false
dns_lookup_realm = false
dns_canonicalize_hostname = false
qualify_shortname = ""
rdns = false
udp_preference_limit = 1
[realms]
`
	for _, realm := range append([]*Realm{r}, r.others...) {
		text += realm.Name + " = {\nkdc = " + realm.Addr + "\n}\n"
	}
	r.write("krb5.conf", text)
}

// JavaFlag returns the flag that makes Java, or KAFKA_OPTS, use the realm's krb5.conf.
func (r *Realm) JavaFlag() string { return "-Djava.security.krb5.conf=" + r.Conf }

func (r *Realm) command(program string, args ...string) *exec.Cmd {
	if _, err := exec.LookPath(program); err != nil {
		program = "/usr/sbin/" + program // on the PATH of root only
	}
	cmd := testenv.Command(context.Background(), program, args...)
	cmd.Env = append(os.Environ(), "LC_ALL=C", "KRB5_CONFIG="+r.Conf, "KRB5_KDC_PROFILE="+filepath.Join(r.dir, "kdc.conf"),
		"KRB5CCNAME=FILE:"+filepath.Join(r.dir, "no-cache"), "KRB5RCACHEDIR="+r.dir)
	return cmd
}

func (r *Realm) run(program string, args ...string) string {
	r.t.Helper()
	out, err := r.command(program, args...).CombinedOutput()
	if err != nil {
		r.t.Fatalf("%s %q: %v\n%s", program, args, err, out)
	}
	return string(out)
}

// Admin runs a command of kadmin.local, such as "modprinc", "-maxlife", "5s", "alice".
func (r *Realm) Admin(command ...string) string {
	r.t.Helper()
	return r.run("kadmin.local", append([]string{"-r", r.Name, "-p", "admin"}, command...)...)
}

// Add creates a principal with random keys and returns a keytab with them. options are those of
// addprinc, such as "-maxlife", "20s".
func (r *Realm) Add(principal string, options ...string) (keytab string) {
	r.t.Helper()
	r.Admin(append(append([]string{"addprinc", "-randkey"}, options...), principal)...)
	keytab = filepath.Join(r.t.TempDir(), "keytab")
	r.Export(principal, keytab)
	return keytab
}

// Export adds a principal's current keys to a keytab.
func (r *Realm) Export(principal, keytab string) {
	r.t.Helper()
	r.Admin("ktadd", "-k", keytab, "-norandkey", principal)
}

// Kinit logs in and returns the path of a new ticket cache. options are those of kinit, such as
// "-l", "5s".
func (r *Realm) Kinit(principal, keytab string, options ...string) (cache string) {
	r.t.Helper()
	cache = filepath.Join(r.t.TempDir(), "cache")
	r.run("kinit", append(append([]string{"-k", "-t", keytab, "-c", "FILE:" + cache}, options...), principal)...)
	return cache
}

// Fetch adds a service ticket to a cache.
func (r *Realm) Fetch(cache, service string) {
	r.t.Helper()
	r.run("kvno", "-c", "FILE:"+cache, service)
}

// Trust lets the principals of other use the services of r, and adds each realm's KDC to the
// krb5.conf of the other.
func (r *Realm) Trust(other *Realm) {
	r.t.Helper()
	r.others, other.others = append(r.others, other), append(other.others, r)
	for _, realm := range []*Realm{r, other} {
		realm.Admin("addprinc", "-pw", "shared password", "krbtgt/"+r.Name+"@"+other.Name)
		realm.writeConf()
	}
}

// Log returns the KDC's log, which has a line with AS_REQ or TGS_REQ for each request.
func (r *Realm) Log() string {
	r.t.Helper()
	text, err := os.ReadFile(filepath.Join(r.dir, "log"))
	if err != nil {
		r.t.Fatal(err)
	}
	return string(text)
}

// Stop ends the KDC.
func (r *Realm) Stop() { r.kdc.Kill() }

// Restart starts the stopped KDC, on the same port and data.
func (r *Realm) Restart() {
	r.t.Helper()
	r.kdc = testenv.Start(r.t, "the KDC of "+r.Name, r.command("krb5kdc", "-n", "-r", r.Name))
	r.kdc.Await("the KDC to listen", func() bool {
		conn, err := net.DialTimeout("tcp", r.Addr, time.Second)
		if err == nil {
			conn.Close()
		}
		return err == nil
	})
}
