package zkcontroller_test

import (
	"fmt"
	"go/ast"
	"go/parser"
	"go/token"
	"io/fs"
	"os"
	"path"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"testing"
)

const module = "github.com/zkcontroller/zkcontroller"

type importRule struct {
	folder string
	may    []string
	pure   bool
}

// mayImport lists the folders that each folder may import. The longest row that
// contains a package applies to it; a package without a row fails the test.
var mayImport = []importRule{
	{"kafka", nil, true},
	{"zkpaths", []string{"kafka"}, true},
	{"control", []string{"kafka"}, true},
	{"events", []string{"kafka", "control"}, true},
	{"statemachine", []string{"kafka", "zkpaths", "control"}, true},
	{"reassign", []string{"kafka", "statemachine"}, true},
	{"deletion", []string{"kafka", "statemachine"}, true},
	{"isrnotify", []string{"kafka", "zkpaths"}, true},
	{"internal/rules/decide", []string{"kafka", "zkpaths", "events", "statemachine", "reassign"}, true},
	{"controller", []string{"kafka", "zkpaths", "control", "events", "statemachine", "reassign", "deletion", "isrnotify", "internal/base/humanize", "internal/rules/cause", "internal/rules/apierror", "internal/rules/topicplan", "internal/admin/adminzk", "internal/rules/decide"}, false},
	{"brokers", []string{"kafka", "zkpaths", "control", "isrnotify", "internal/rules/quota", "internal/rules/transactions", "internal/rules/apiversions", "internal/base/humanize", "internal/base/rawfile", "internal/base/bufpool"}, false},
	{"listeners", []string{"events", "zkpaths", "kafka"}, false},
	{"dispatch", []string{"control", "events", "kafka", "wire", "internal/rules/cause", "internal/security/tlsconn"}, false},
	{"wire", []string{"kafka", "control", "internal/rules/quota/throttling", "internal/security/principal", "internal/security/sasl", "internal/security/tlsconn", "internal/security/principal", "internal/base/bufpool"}, false},
	{"zkstore", []string{"zkpaths", "zkwire", "kafka", "internal/security/digestmd5", "internal/security/tlsconn", "internal/security/principal"}, false},
	{"zkserver", []string{"zkwire", "internal/base/inflate", "internal/security/digestmd5", "internal/security/jaas", "internal/base/propfile", "internal/security/tlsconn", "internal/security/keystore", "internal/base/spelling", "internal/base/userfile", "internal/security/principal"}, false},
	{"internal/security/sasl", nil, false},
	{"internal/security/principal", nil, true},
	{"endpoint", []string{"kafka", "control", "events", "wire", "internal/rules/quota", "internal/rules/quota/throttling", "internal/rules/apierror", "internal/admin/access", "internal/admin/authorizer"}, false},
	{"brokerport", []string{"kafka", "control", "events", "zkpaths", "brokers", "wire", "endpoint", "internal/rules/apiversions", "internal/rules/configkeys", "internal/admin/accounts", "internal/rules/quota", "internal/rules/transactions", "internal/rules/quota/throttling", "internal/rules/apierror", "internal/admin/adminzk", "internal/admin/access", "internal/admin/authorizer", "internal/base/bufpool"}, false},
	{"zkwire", nil, false},
	{"internal/rules/configkeys", []string{"kafka", "internal/base/spelling"}, false}, // pure but for its lazily built tables
	{"config", []string{"kafka", "internal/base/propfile", "internal/rules/configkeys", "internal/base/propfile", "internal/base/propfile", "internal/base/userfile"}, false},
	{"internal/base/propfile", []string{"internal/base/propfile", "internal/base/userfile"}, false},
	{"internal/base/propfile", nil, false},
	{"internal/base/spelling", nil, true},
	{"internal/base/userfile", nil, false},
	{"internal/base/rawfile", nil, false},
	{"internal/base/bufpool", nil, false},
	{"sim", anythingButCmd, false},
	{"assembly", anythingButCmd, false},
	{"zktest", anythingButCmd, false},
	{"internal", anythingButCmd, false},
	{"internal/tools/kraft/rehearsal", anythingButCmd, false},
	{"internal/tools/rehearsal", anythingButCmd, false},
	{"internal/tools/reassignplan", []string{"kafka", "zkpaths", "reassign", "internal/rules/placement", "internal/tools/planfile", "internal/tools/rehearsal", "internal/inspect/report", "internal/inspect/zkmeta"}, false},
	{"internal/security/clientconfig", []string{"kafka", "internal/base/propfile", "internal/security/jaas", "internal/base/propfile", "internal/security/sasl", "internal/security/tlsconn", "internal/security/keystore", "internal/base/spelling", "internal/base/userfile"}, false},
	{"internal/cli/adminclient", []string{"internal/inspect/report", "internal/security/tlsconn"}, false},
	{"internal/node/devsecurity", anythingButCmd, false},
	{"internal/tools/planfile", []string{"kafka", "zkpaths", "internal/inspect/report", "internal/base/userfile"}, false},
	{"internal/security/tlsconn", []string{"internal/base/userfile"}, false},
	{"internal/node/nodesecurity", []string{"kafka", "wire", "internal/security/jaas", "internal/rules/configkeys", "internal/security/principal", "internal/security/sasl", "internal/security/tlsconn", "internal/security/keystore"}, false},
	{"internal/node/kraftprocess", nil, false},
	{"internal/tools/kraft/metadatalog", []string{"kafka", "zkpaths", "brokers/commitlog", "internal/tools/kraft/password", "internal/inspect/zkmeta"}, false},
	{"internal/tools/kraft/password", nil, true},
	{"internal/node/kraftregistration", []string{"kafka", "wire"}, false},
	{"internal/rules/placement", []string{"kafka", "reassign"}, true},
	{"internal/rules/apiversions", []string{"kafka"}, true},
	{"internal/rules/apierror", []string{"kafka", "events"}, true},
	{"internal/rules/topicplan", []string{"kafka", "zkpaths", "events", "reassign", "internal/rules/apierror"}, true},
	{"internal/admin/adminzk", []string{"kafka", "zkpaths", "internal/rules/apierror", "internal/rules/topicplan"}, false},
	{"internal/admin/accounts", []string{"kafka", "zkpaths", "internal/rules/quota", "internal/admin/adminzk", "internal/rules/apierror", "internal/admin/adminzk"}, false},
	{"internal/rules/transactions", []string{"kafka", "brokers/commitlog"}, true},
	{"internal/security/acls", nil, true},
	{"internal/rules/quota/throttling", []string{"kafka", "internal/rules/quota"}, false},
	{"internal/rules/quota", []string{"kafka"}, true},
	{"internal/admin/authorizer", []string{"kafka", "zkpaths", "internal/security/acls", "internal/admin/adminzk", "internal/rules/apierror", "internal/admin/adminzk"}, false},
	{"internal/admin/access", []string{"kafka", "control", "events", "wire", "internal/security/acls", "internal/admin/authorizer", "internal/rules/apierror"}, false},
	{"internal/base/inflate", nil, false},
	{"internal/inspect/snapshot", []string{"kafka", "zkpaths", "zkserver", "zkwire", "internal/base/inflate", "internal/inspect/zkmeta", "internal/inspect/report", "internal/base/userfile"}, false},
	{"internal/tools/doctor", []string{"internal/inspect/phase", "kafka", "zkpaths", "zkwire", "statemachine", "reassign", "internal/rules/decide", "internal/rules/topicplan", "internal/inspect/zkmeta", "internal/inspect/report"}, false},
	{"internal/inspect/timeline", []string{"kafka", "zkpaths", "control", "events", "statemachine", "controller", "internal/inspect/eventlog", "internal/inspect/zkmeta", "internal/inspect/report"}, false},
	{"internal/tools/kraft/readiness", []string{"kafka", "zkpaths", "zkwire", "internal/tools/doctor", "internal/tools/kraft/password", "internal/inspect/phase", "internal/base/propfile", "internal/base/propfile", "internal/inspect/report", "internal/inspect/zkmeta", "internal/base/userfile"}, false},
	{"internal/inspect/timeline/txnlog", anythingButCmd, false},
	{"internal/inspect/timeline/infer", []string{"kafka", "zkpaths", "events", "statemachine", "listeners", "controller", "internal/inspect/timeline"}, false},
	{"internal/inspect/mirror", []string{"kafka", "zkpaths", "zkstore", "controller", "events", "internal/inspect/zkmeta", "internal/inspect/timeline", "internal/inspect/timeline/infer", "internal/inspect/report"}, false},
	{"internal/dashboard/actions", anythingButCmd, false},
	{"internal/dashboard", []string{"kafka", "zkpaths", "internal/tools/doctor", "internal/dashboard/actions", "internal/inspect/mirror", "internal/inspect/playback", "internal/inspect/report", "internal/inspect/zkmeta", "internal/inspect/timeline", "internal/inspect/timeline/feed", "internal/tools/zkshell"}, false},
	{"internal/admin/adminzk", []string{"zkpaths", "internal/admin/adminzk"}, false},
	{"internal/inspect/zkmeta", []string{"kafka", "zkpaths", "zkwire", "internal/admin/adminzk"}, false},
	{"internal/inspect/phase", []string{"zkpaths", "internal/inspect/zkmeta"}, false},
	{"internal/tools/zkshell", []string{"internal/inspect/phase", "kafka", "zkpaths", "zkwire", "internal/inspect/zkmeta", "internal/inspect/report", "internal/admin/adminzk"}, false},
	{"internal/inspect/report", []string{"kafka", "zkpaths", "internal/inspect/zkmeta"}, true},
	{"internal/security/jaas", []string{"internal/base/propfile", "internal/base/userfile"}, false},
	{"internal/security/principal", nil, true},
	{"internal/security/digestmd5", nil, true},
	{"internal/tests", anythingButCmd, false},
	{"bench", nil, false},
	{"bench/scale", anythingButCmd, false},
	{"cmd", anything, false},
}

var (
	anything       = []string{"*"}
	anythingButCmd = []string{"*", "-cmd"}
)

// impure are the packages that pure folders leave alone, by exact path or, with
// a trailing slash, by prefix.
var impure = []string{"os", "os/", "net", "net/", "sync", "sync/", "context", "math/rand", "math/rand/", "crypto/rand", "syscall",
	"log", "log/", "io/ioutil", "runtime", "unsafe", "github.com/sirupsen/logrus", "github.com/go-zookeeper/", "github.com/spf13/"}

// clocks are the names of package time that read a clock or wait for one.
var clocks = []string{"Now", "Sleep", "Since", "Until", "After", "AfterFunc", "NewTimer", "NewTicker", "Tick", "Timer", "Ticker"}

// check returns one line per broken rule in one file of a folder.
func check(folder, name string, src any) ([]string, error) {
	fset := token.NewFileSet()
	f, err := parser.ParseFile(fset, name, src, parser.SkipObjectResolution)
	if err != nil {
		return nil, err
	}
	var rule importRule
	for _, r := range mayImport {
		if within(folder, r.folder) && len(r.folder) > len(rule.folder) {
			rule = r
		}
	}
	if rule.folder == "" {
		return []string{fmt.Sprintf("%s: the folder %s has no row in the table", name, folder)}, nil
	}
	var broken []string
	timeName := ""
	for _, imp := range f.Imports {
		p, err := strconv.Unquote(imp.Path.Value)
		if err != nil {
			return nil, err
		}
		if p == "time" {
			timeName = "time"
			if imp.Name != nil {
				timeName = imp.Name.Name
			}
		}
		if to, ours := strings.CutPrefix(p, module+"/"); ours {
			if !allowed(rule.may, rule.folder, to) {
				broken = append(broken, fmt.Sprintf("%s: %s may not import %s", name, rule.folder, to))
			}
		} else if rule.pure && slices.ContainsFunc(impure, func(bad string) bool {
			return p == bad || strings.HasSuffix(bad, "/") && strings.HasPrefix(p, bad)
		}) {
			broken = append(broken, fmt.Sprintf("%s: %s is pure and may not import %s", name, rule.folder, p))
		}
	}
	if rule.pure {
		broken = append(broken, effects(fset, f, name, rule.folder, timeName)...)
	}
	return broken, nil
}

// within reports whether folder is parent or lies below it.
func within(folder, parent string) bool { return strings.HasPrefix(folder+"/", parent+"/") }

func allowed(may []string, from, to string) bool {
	top, _, _ := strings.Cut(to, "/")
	switch {
	case within(to, "internal/tests"):
		return from == "internal/tests" // test support stays out of the product
	case within(to, from):
		return true // a folder's own sub-folders
	case slices.Contains(may, "-"+top):
		return false
	case slices.Contains(may, "*"):
		return true
	}
	return slices.Contains(may, top) || slices.Contains(may, to)
}

// effects finds clocks, goroutines, channels and init functions.
func effects(fset *token.FileSet, f *ast.File, name, top, timeName string) []string {
	var broken []string
	say := func(n ast.Node, what string) {
		broken = append(broken, fmt.Sprintf("%s:%d: %s is pure: no %s", name, fset.Position(n.Pos()).Line, top, what))
	}
	if timeName == "." {
		broken = append(broken, fmt.Sprintf("%s: %s is pure: no dot import of time", name, top))
	}
	ast.Inspect(f, func(n ast.Node) bool {
		switch n := n.(type) {
		case *ast.SelectorExpr:
			if id, ok := n.X.(*ast.Ident); ok && timeName != "" && id.Name == timeName && slices.Contains(clocks, n.Sel.Name) {
				say(n, "time."+n.Sel.Name)
			}
		case *ast.GoStmt:
			say(n, "goroutine")
		case *ast.ChanType:
			say(n, "channel")
		case *ast.FuncDecl:
			if n.Recv == nil && n.Name.Name == "init" {
				say(n, "init function")
			}
		}
		return true
	})
	return broken
}

// TestImports holds every package of the module to the table. Test files may
// import what they need, since nothing depends on them.
func TestImports(t *testing.T) {
	checked := map[string]bool{}
	err := filepath.WalkDir(".", func(p string, d fs.DirEntry, err error) error {
		switch {
		case err != nil:
			return err
		case d.IsDir():
			if n := d.Name(); p != "." && (strings.HasPrefix(n, ".") || n == "testdata" || n == "out" || n == "bin") {
				return fs.SkipDir
			}
			// A folder with a go.mod of its own is another module.
			if _, err := os.Stat(filepath.Join(p, "go.mod")); p != "." && err == nil {
				return fs.SkipDir
			}
			if n := d.Name(); n == "utils" || n == "util" || n == "common" || n == "helpers" {
				t.Errorf("%s: a folder is named after what is in it", p)
			}
			return nil
		case !strings.HasSuffix(p, ".go") || strings.HasSuffix(p, "_test.go"):
			return nil
		}
		folder := path.Dir(filepath.ToSlash(p))
		if folder == "." {
			if p != "doc.go" {
				t.Errorf("%s: the root has no code", p)
			}
			return nil
		}
		top, _, _ := strings.Cut(folder, "/")
		checked[top] = true
		broken, err := check(folder, filepath.ToSlash(p), nil)
		for _, b := range broken {
			t.Error(b)
		}
		return err
	})
	if err != nil {
		t.Fatal(err)
	}
	for _, must := range []string{"kafka", "zkpaths", "control", "events", "controller", "config"} {
		if !checked[must] {
			t.Errorf("no file of %s/ was looked at", must)
		}
	}
}

// TestCheckerCatches feeds the checker small files that break one rule each.
func TestCheckerCatches(t *testing.T) {
	imports := func(p string) string { return "package x\nimport _ \"" + p + "\"\n" }
	ours := func(p string) string { return imports(module + "/" + p) }
	for _, tc := range []struct{ what, folder, src, want string }{
		{"arrow up", "kafka", ours("zkpaths"), "kafka may not import zkpaths"},
		{"arrow across", "isrnotify", ours("statemachine"), "isrnotify may not import statemachine"},
		{"edge from the loop", "controller", ours("zkstore"), "controller may not import zkstore"},
		{"edge to edge", "zkserver", ours("kafka"), "zkserver may not import kafka"},
		{"brokers know no machine", "brokers", ours("statemachine"), "brokers may not import statemachine"},
		{"config knows no broker", "config", ours("brokerport"), "config may not import brokerport"},
		{"dispatch speaks wire", "dispatch", ours("wire"), ""},
		{"zkstore must not dispatch", "zkstore", ours("dispatch"), "zkstore may not import dispatch"},
		{"sim may have all", "sim", ours("zkserver"), ""},
		{"sim but cmd", "sim", ours("cmd/zkcontroller"), "sim may not import cmd"},
		{"internal but cmd", "internal/tools/cases", ours("cmd/zkcontroller"), "internal may not import cmd"},
		{"cmd may have all", "cmd/zkcontroller", ours("internal/tools/cases"), ""},
		{"one folder of internal", "brokerport", ours("internal/admin/adminzk"), ""},
		{"no other of internal", "brokerport", ours("internal/tools/cases"), "brokerport may not import internal/tools/cases"},
		{"the longest row wins", "internal/admin/adminzk", ours("internal/node/cluster"), "internal/admin/adminzk may not import internal/node/cluster"},
		{"pure below internal", "internal/rules/topicplan", imports("context"), "internal/rules/topicplan is pure"},
		{"a row matches whole names", "internal/znodesx", ours("internal/node/cluster"), ""},
		{"test support in the product", "internal/node/cluster", ours("internal/tests/testenv"), "internal may not import internal/tests/testenv"},
		{"own sub-folder", "statemachine/election", ours("statemachine"), ""},
		{"unknown folder", "helpers", "package x\n", "no row in the table"},
		{"sockets", "reassign", imports("net"), "may not import net"},
		{"below a prefix", "reassign", imports("net/netip"), "may not import net/netip"},
		{"locks", "control", imports("sync/atomic"), "may not import sync/atomic"},
		{"context", "events", imports("context"), "may not import context"},
		{"chance", "statemachine", imports("math/rand/v2"), "may not import math/rand/v2"},
		{"files", "zkpaths", imports("os"), "may not import os"},
		{"logs", "deletion", imports("github.com/sirupsen/logrus"), "may not import github.com/sirupsen/logrus"},
		{"zk", "zkpaths", imports("github.com/go-zookeeper/zk"), "may not import github.com/go-zookeeper/zk"},
		{"viper", "kafka", imports("github.com/spf13/viper"), "may not import github.com/spf13/viper"},
		{"the loop may log", "controller", imports("github.com/sirupsen/logrus"), ""},
		{"clock", "isrnotify", "package x\nimport \"time\"\nvar t = time.Now()\n", "no time.Now"},
		{"renamed clock", "isrnotify", "package x\nimport clock \"time\"\nfunc f() { clock.Sleep(1) }\n", "no time.Sleep"},
		{"timer", "control", "package x\nimport \"time\"\nvar t *time.Timer\n", "no time.Timer"},
		{"dot import", "control", "package x\nimport . \"time\"\n", "dot import"},
		{"a time argument is fine", "isrnotify", "package x\nimport \"time\"\nfunc f(now time.Time, d time.Duration) bool { return now.Add(d).IsZero() }\n", ""},
		{"goroutine", "kafka", "package x\nfunc f() { go f() }\n", "no goroutine"},
		{"channel", "kafka", "package x\nvar c chan int\n", "no channel"},
		{"init", "kafka", "package x\nfunc init() {}\n", "no init function"},
	} {
		t.Run(tc.what, func(t *testing.T) {
			broken, err := check(tc.folder, tc.folder+"/x.go", tc.src)
			got := strings.Join(broken, "\n")
			if err != nil || tc.want == "" && got != "" || !strings.Contains(got, tc.want) {
				t.Errorf("got %q, %v; want %q", got, err, tc.want)
			}
		})
	}
}
