package authorizer

import (
	"maps"
	"os"
	"strings"
	"testing"

	"github.com/google/go-cmp/cmp"

	"github.com/zkcontroller/zkcontroller/internal/security/acls"
)

// The files in testdata are what kafka-acls.sh --list of each release has printed.
func listing(t *testing.T, release string) string {
	data, err := os.ReadFile("testdata/list-" + release + ".txt")
	if err != nil {
		t.Fatal(err)
	}
	return string(data)
}

func TestListingOfEachRelease(t *testing.T) {
	rule := func(principal, permission, operation, host string) string {
		return `{"principal":"User:` + principal + `","permissionType":"` + permission + `","operation":"` + operation + `","host":"` + host + `"}`
	}
	allow, deny := rule("alice", "Allow", "Read", "*"), rule("CN=Bob B, O=Example", "Deny", "Write", "0:0:0:0:0:0:0:1")
	oldest := map[string]string{
		"/kafka-acl/Cluster/kafka-cluster": rule("kafka", "Allow", "ClusterAction", "10.0.0.1"),
		"/kafka-acl/Group/a, b:c":          rule("*", "Allow", "All", "*"),
		"/kafka-acl/Topic/salaries":        deny + "," + allow,
	}
	later := maps.Clone(oldest)
	later["/kafka-acl/TransactionalId/*"] = rule("alice", "Allow", "Describe", "*")
	later["/kafka-acl-extended/prefixed/Topic/pay"] = rule("alice", "Allow", "DescribeConfigs", "*")
	latest := maps.Clone(later)
	later["/kafka-acl/Topic/salaries"] = allow + "," + deny // the order is as printed
	for release, want := range map[string]map[string]string{"0.10.2.2": oldest, "2.4.1": later, "3.9.1": latest} {
		text := listing(t, release)
		for _, text := range []string{text, text + text, "\uFEFFSLF4J: Defaulting to no-operation\n" + strings.ReplaceAll(text, "\n", "\r\n") + "Connection to b1 closed.\r\n"} {
			listed, err := ParseListing([]byte(text))
			if err != nil {
				t.Fatal(release, err)
			}
			set, _ := listed.Resolve(new(acls.Set))
			got := map[string]string{}
			for path, data := range Znodes(set) {
				got[path] = strings.TrimSuffix(strings.TrimPrefix(string(data), `{"version":1,"acls":[`), "]}")
			}
			if diff := cmp.Diff(want, got); diff != "" {
				t.Errorf("%s: %s", release, diff)
			}
		}
	}
}

func TestListingDropsNoRule(t *testing.T) {
	good := listing(t, "3.9.1")
	edit := func(from, to string) string { return strings.Replace(good, from, to, 1) }
	for _, test := range [][2]string{
		{"", "it has no ACL"},
		{"Error while executing ACL command: timed out\n", "line 1 is not"},
		{"ACLs for principal `User:alice`\n" + good, "line 1 is not"},
		{edit("operation=WRITE", "operation=FLY"), "line 2 is not"},
		{edit("Bob", "\x1b[32mBob"), "line 2 is not"},
		{edit("Bob", "B\xf6b"), "line 2 is not"},
		{edit("=DENY", "=ANY"), "line 2 is not"},
		{edit("=TOPIC", "=PLANET"), "line 1 is not"},
		{edit("=LITERAL", "=MATCH"), "line 1 is not"},
		{edit("name=salaries", "name=../x"), "line 1 is not"},
		{edit("DENY)\n", "DENY)"), "line 2 is not"},
		{edit(" \t(principal", "[2026-01-01 00:00:00,000] WARN slow (principal"), "line 2 is not"},
		{good[strings.Index(good, "(principal"):], "line 1 is not"},
		{good[:strings.Index(good, "DENY")], "line 2 is not"},
		{good[:strings.Index(good, "(principal")], "line 1 names a resource, but no rule follows"},
	} {
		if _, err := ParseListing([]byte(test[0])); err == nil || !strings.Contains(err.Error(), test[1]) {
			t.Errorf("got %v, want %q for\n%s", err, test[1], test[0])
		}
	}
}
