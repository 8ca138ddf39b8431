package recovery

import (
	"crypto/sha1"
	"encoding/base64"
	"fmt"
	"path"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"github.com/zkcontroller/zkcontroller/internal/admin/authorizer"
	"github.com/zkcontroller/zkcontroller/internal/inspect/snapshot"
	"github.com/zkcontroller/zkcontroller/internal/inspect/zkmeta"
	"github.com/zkcontroller/zkcontroller/internal/tests/testenv"
	"github.com/zkcontroller/zkcontroller/zkpaths"
	"github.com/zkcontroller/zkcontroller/zkserver"
	"github.com/zkcontroller/zkcontroller/zkstore"
)

func rule(user, permission string) string {
	return string(zkpaths.EncodeACLs([]zkpaths.ACLEntry{{Principal: "User:" + user, PermissionType: permission, Operation: "Read", Host: "*"}}))
}

// wantSentences expects each text in the list, or, if it begins with "!", not in it.
func wantSentences(t *testing.T, list []string, texts ...string) {
	t.Helper()
	for _, text := range texts {
		if text, absent := strings.CutPrefix(text, "!"); strings.Contains(strings.Join(list, "\n"), text) == absent {
			t.Errorf("%q should be absent: %v; got %q", text, absent, list)
		}
	}
}

func TestEachTopicWithoutACLIsNamed(t *testing.T) {
	lines := []string{"1,2 t-0 0..5", "1 payments-0 0..5", "1 salaries-0 0..5"}
	for i := range 9 {
		lines = append(lines, fmt.Sprintf("1 n%d-0 0..5", i))
	}
	old := oldTopic("1", znodes{"/kafka-acl/Topic/t": rule("a", "Allow"), "/kafka-acl-extended/prefixed/Topic/pay": rule("a", "Deny"),
		"/kafka-acl/Group/salaries": rule("a", "Allow"), "/kafka-acl/Topic/sal": rule("a", "Allow"), "/kafka-acl/Topic/n0": `{"version":1,"acls":[]}`})
	wantSentences(t, rebuilt(t, disksOf(lines...), old.backup(t)).Warnings,
		"NO ACL COVERS 10 topics: n0, n1, n2, n3, n4, n5, n6, n7, n8 and salaries.", "DENY RULES TOO", "older than 11 topics", "!HAS NO ACLS")
	old["/kafka-acl/Topic/*"] = rule("a", "Allow")
	wantSentences(t, rebuilt(t, disksOf(lines...), old.backup(t)).Warnings, "!NO ACL", "DENY RULES TOO")
}

func TestListedACLsReplaceTheBackups(t *testing.T) {
	d := disksOf("1,2 t-0 0..5", "1 salaries-0 0..5")
	set := must(authorizer.ParseListing([]byte("Current ACLs for resource `Topic:salaries`:\nUser:eve has Deny permission for operations: Read from hosts: *\n")))
	for _, old := range []znodes{nil, oldTopic("1", znodes{"/kafka-acl/Topic/t": rule("a", "Allow")})} {
		r := must(Build(d, Options{Backup: old.backup(t), Brokers: d.brokers, ACLs: set}))
		if payload(r.Tree, "/kafka-acl/Topic/salaries") != rule("eve", "Deny") || payload(r.Tree, "/kafka-acl/Topic/t") != "" {
			t.Errorf("got %v", contentsOf(r.Tree, zkpaths.ACLs))
		}
		wantSentences(t, r.Warnings, "NO ACL COVERS 1 topic: t.", "!DENY", "!HAS NO ACLS")
		if wantSentences(t, r.Lost, "!ACLs, SCRAM"); old != nil {
			wantSentences(t, r.Lost, "1 rule of TOPIC:LITERAL:t")
		}
	}
}

func TestQuestionMarksInListedACLs(t *testing.T) {
	d := disksOf("1 t-0 0..5")
	listed := must(authorizer.ParseListing([]byte("Current ACLs for resource `Topic:t`:\nUser:M?ller has Deny permission for operations: Read from hosts: *\n" +
		"Current ACLs for resource `Group:gr??e`:\nUser:a has Allow permission for operations: Read from hosts: *\n")))
	o := Options{Brokers: d.brokers, ACLs: listed}
	_, err := Build(d, o)
	wantError(t, err, `question mark in the principal "User:M?ller" and the resource GROUP:LITERAL:gr??e.`)

	old := oldTopic("1", znodes{"/kafka-acl/Topic/t": rule("Müller", "Deny")})
	o.Backup = old.backup(t)
	_, err = Build(d, o)
	wantError(t, err, "question mark in the resource GROUP:LITERAL:gr??e.")

	o.KeepQuestionMarks = true
	r := must(Build(d, o))
	if payload(r.Tree, "/kafka-acl/Topic/t") != rule("Müller", "Deny") || payload(r.Tree, "/kafka-acl/Group/gr??e") != rule("a", "Allow") {
		t.Errorf("got %v", contentsOf(r.Tree, zkpaths.ACLs))
	}
	wantSentences(t, r.Warnings, "question mark in the resource GROUP:LITERAL:gr??e.")

	old["/kafka-acl/Group/größe"] = rule("a", "Allow")
	o.Backup, o.KeepQuestionMarks = old.backup(t), false
	r = must(Build(d, o))
	if payload(r.Tree, "/kafka-acl/Group/größe") != rule("a", "Allow") || payload(r.Tree, "/kafka-acl/Group/gr??e") != "" {
		t.Errorf("got %v", contentsOf(r.Tree, zkpaths.ACLs))
	}
	wantSentences(t, r.Guessed, `"User:Müller" on TOPIC:LITERAL:t and "User:a" on GROUP:LITERAL:größe`)
	wantSentences(t, slices.Concat(r.Lost, r.Warnings), "!after their removal", "!question mark")
}

func TestOtherApplicationsOfTheBackupAreLost(t *testing.T) {
	tree, d, name := oldTopic("1", znodes{"/cruise": ""}).tree("/kafka/prod"), disksOf("1 t-0 0..5"), t.TempDir()
	tree.Put(zkmeta.Znode{Path: "/hbase/master"})
	tree.Put(zkmeta.Znode{Path: "/kafka/notes"})
	must(0, snapshot.Load(name, tree))
	b := must(OpenBackup(t.Context(), name, d))
	wantSentences(t, rebuilt(t, d, b).Lost, "not rebuilt: /hbase, /kafka/notes and /kafka/prod/cruise;")
	wantSentences(t, must(Build(d, Options{Backup: b, Brokers: d.brokers, Live: true})).Lost, "!hbase")
}

const brokerLogin = "kafka:secret"

var (
	loginHash  = sha1.Sum([]byte(brokerLogin))
	ownerOnly  = []zkmeta.ACL{{Perms: zkserver.PermAll, Scheme: "digest", ID: "kafka:" + base64.StdEncoding.EncodeToString(loginHash[:])}}
	ownerWrite = append(slices.Clip(ownerOnly), zkmeta.ACL{Perms: zkserver.PermRead, Scheme: "world", ID: "anyone"})
	audited    = append(slices.Clip(ownerOnly), zkmeta.ACL{Perms: zkserver.PermRead, Scheme: "ip", ID: "10.0.0.1"})

	// securedACLs is what a rebuild of securedCluster must have.
	securedACLs = map[string][]zkmeta.ACL{
		"/": ownerWrite, "/cluster": ownerWrite, "/cluster/id": ownerWrite, "/brokers/ids": ownerWrite, "/brokers/topics/new/partitions/0/state": ownerWrite,
		"/config/topics/t": audited, "/config/users/alice": ownerOnly, "/config/users/careless": ownerOnly, "/delegation_token/tokens/x": ownerOnly,
		"/consumers": zkserver.OpenACL(), "/admin": zkserver.OpenACL(),
	}
)

// securedCluster rebuilds from a backup with zookeeper.set.acl=true, in which some ACLs were set by hand.
func securedCluster(t *testing.T) (*Result, *Backup) {
	d, name := disksOf("1,2 t-0 0..5", "1 new-0 0..5"), t.TempDir()
	tree := oldTopic("1", znodes{"/config/users/alice": config("SCRAM-SHA-256", "a"), "/config/users/careless": config("SCRAM-SHA-256", "c"), "/delegation_token/tokens/x": "x"}).tree("/k")
	must(0, snapshot.LoadWithACLs(name, tree, func(full string) []zkmeta.ACL {
		if name := strings.TrimPrefix(full, "/k"); full == "/" || name == "/config/users/careless" {
			return zkserver.OpenACL()
		} else if acl := securedACLs[name]; acl != nil {
			return acl
		}
		return ownerWrite
	}))
	b := must(OpenBackup(t.Context(), name, d))
	return rebuilt(t, d, b), b
}

func wantZnodeACLs(t *testing.T, want map[string][]zkmeta.ACL, aclOf func(name string) []zkmeta.ACL) {
	t.Helper()
	for name, acl := range want {
		if got := aclOf(name); !slices.Equal(got, acl) {
			t.Errorf("%s has %v, want %v", name, got, acl)
		}
	}
}

func TestDataFolderKeepsZnodeACLs(t *testing.T) {
	r, b := securedCluster(t)
	wantSentences(t, r.Warnings, "!ZooKeeper client")
	wantSentences(t, r.Known, "belong to digest:kafka,")
	out := Output{DataDir: filepath.Join(t.TempDir(), "new"), Chroot: "/elsewhere"}
	must(out.Write(t.Context(), r, b))
	_, h, err := snapshot.Open(out.DataDir)
	must(0, err)
	wantZnodeACLs(t, securedACLs, func(name string) []zkmeta.ACL {
		if acl := h.ACLs[path.Join(out.Chroot, name)]; acl != nil {
			return acl
		}
		return zkserver.OpenACL()
	})
	wantSentences(t, rebuilt(t, disksOf("1 t-0 0..5"), nil).Warnings, "Every ZooKeeper client may read and write")
}

func TestLiveWriteKeepsZnodeACLs(t *testing.T) {
	t.Parallel()
	addr := testenv.ZooKeeper(t).Addr()
	r, _ := securedCluster(t)
	stranger := dial(t, addr, "", nil)
	reader := must(zkstore.DialReader(t.Context(), zkstore.Options{Servers: []string{addr}, Auth: []zkstore.Auth{{Scheme: "digest", Data: []byte(brokerLogin)}}}, func(zkpaths.Notice) {}))
	defer reader.Close(t.Context())
	aclsIn := func(chroot string) func(string) []zkmeta.ACL {
		return func(name string) []zkmeta.ACL {
			acl, _, err := reader.ACL(t.Context(), path.Join(chroot, name))
			return must(acl, err)
		}
	}

	_, err := newAttempt(t, addr, "/k", "kafka:wrong", r).check()
	wantError(t, err, "log in to ZooKeeper as the brokers do")
	a := newAttempt(t, addr, "/k", brokerLogin, r)
	a.before = func(int, []zkpaths.Write) error {
		if got := fmt.Sprint(stored(t, stranger, "/k")); strings.Contains(got, "SCRAM") {
			t.Errorf("anyone can read %s", got)
		}
		return nil
	}
	must(0, a.run())
	wantZnodeACLs(t, securedACLs, aclsIn("/k"))

	// Without a backup, zookeeper.set.acl closes the znodes, also those of an earlier attempt.
	d := disksOf("1 t-0 0..5")
	newAttempt(t, addr, "/own", "", rebuilt(t, d, nil)).stopAt(3)
	must(0, newAttempt(t, addr, "/own", brokerLogin, must(Build(d, Options{Brokers: d.brokers, Live: true, SetACL: true}))).run())
	wantZnodeACLs(t, map[string][]zkmeta.ACL{"/cluster": ownerWrite, "/admin": ownerWrite, "/config/users": ownerOnly, "/consumers": zkserver.OpenACL()}, aclsIn("/own"))
}
