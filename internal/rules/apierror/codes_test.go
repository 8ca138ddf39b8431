package apierror

import (
	"go/ast"
	"go/parser"
	"go/token"
	"go/types"
	"io/fs"
	"os"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"testing"

	"github.com/twmb/franz-go/pkg/kerr"
)

const root = "../../.."

// lists are the only files in which the number of an error code may stand.
var lists = []string{"kafka/errors.go", "internal/rules/apierror/codes.go"}

func parse(t *testing.T, name string, src any) *ast.File {
	t.Helper()
	f, err := parser.ParseFile(token.NewFileSet(), filepath.Join(root, name), src, parser.SkipObjectResolution)
	if err != nil {
		t.Fatal(err)
	}
	return f
}

func number(e ast.Expr) (int16, bool) {
	n, err := strconv.ParseInt(types.ExprString(e), 0, 16)
	return int16(n), err == nil
}

// isCode reports whether e is the type kafka.ErrorCode, or a field of that name as kmsg has them.
func isCode(e ast.Expr) bool {
	if s, ok := e.(*ast.SelectorExpr); ok {
		e = s.Sel
	}
	id, ok := e.(*ast.Ident)
	return ok && id.Name == "ErrorCode"
}

func TestListsAgreeWithFranzGo(t *testing.T) {
	// The library has no name for 0, and the one from before Kafka 2.6 for 6.
	otherNames := map[int16]string{0: "NO_ERROR", 6: "NOT_LEADER_OR_FOLLOWER"}
	listed := map[int16]string{}
	for _, file := range lists {
		before := len(listed)
		for n := range ast.Preorder(parse(t, file, nil)) {
			spec, ok := n.(*ast.ValueSpec)
			if !ok || !isCode(spec.Type) || !spec.Names[0].IsExported() {
				continue
			}
			name := spec.Names[0].Name
			code, _ := number(spec.Values[0])
			want, ok := otherNames[code]
			if !ok {
				want = kerr.TypedErrorForCode(code).Message
			}
			if !strings.EqualFold(name, strings.ReplaceAll(want, "_", "")) {
				t.Errorf("%s: %s is %d, which is %s", file, name, code, want)
			}
			if other, twice := listed[code]; twice {
				t.Errorf("%s: %d is both %s and %s", file, code, other, name)
			}
			listed[code] = name
		}
		if len(listed) == before {
			t.Errorf("%s lists no codes", file)
		}
	}
}

// numericCodes returns the numbers other than 0 that f declares as, converts to, assigns to or
// compares with an ErrorCode.
func numericCodes(f *ast.File) (found []int16) {
	check := func(target ast.Expr, values ...ast.Expr) {
		if !isCode(target) {
			return
		}
		for _, value := range values {
			if code, ok := number(value); ok && code != 0 {
				found = append(found, code)
			}
		}
	}
	for n := range ast.Preorder(f) {
		switch n := n.(type) {
		case *ast.ValueSpec:
			check(n.Type, n.Values...)
		case *ast.CallExpr:
			check(n.Fun, n.Args...)
		case *ast.KeyValueExpr:
			check(n.Key, n.Value)
		case *ast.BinaryExpr:
			check(n.X, n.Y)
		case *ast.AssignStmt:
			for i, value := range n.Rhs {
				check(n.Lhs[i], value)
			}
		}
	}
	return found
}

func TestNumericCodesAreFound(t *testing.T) {
	f := parse(t, "x.go", `package x
		const a kafka.ErrorCode = 1
		var b, c = kafka.ErrorCode(-1), Row{ErrorCode: 2, Partition: 9}
		func f() bool { r.Offset, r.ErrorCode = 9, 3; return r.ErrorCode == 4 || r.ErrorCode != 0 }`)
	if got, want := numericCodes(f), []int16{1, -1, 2, 3, 4}; !slices.Equal(got, want) {
		t.Errorf("found %v, want %v", got, want)
	}
}

func TestNoNumericCodesOutsideTheLists(t *testing.T) {
	module := os.DirFS(root)
	files := 0
	err := fs.WalkDir(module, ".", func(name string, d fs.DirEntry, err error) error {
		switch {
		case err != nil || name == ".":
			return err
		case d.IsDir():
			_, err := fs.Stat(module, name+"/go.mod")
			if otherModule := err == nil; otherModule || d.Name() == "testdata" || strings.HasPrefix(d.Name(), ".") {
				return fs.SkipDir
			}
		case strings.HasSuffix(name, ".go") && !strings.HasSuffix(name, "_test.go") && !slices.Contains(lists, name):
			files++
			if codes := numericCodes(parse(t, name, nil)); codes != nil {
				t.Errorf("%s has the error codes %v as numbers; take them from %s", name, codes, strings.Join(lists, " or "))
			}
		}
		return nil
	})
	if err != nil {
		t.Fatal(err)
	}
	if files == 0 {
		t.Error("no source file was found")
	}
}
