package remedies

import (
	"go/ast"
	"go/parser"
	"go/token"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"testing"

	"github.com/zkcontroller/zkcontroller/internal/tests/testenv"
	"github.com/zkcontroller/zkcontroller/internal/tools/doctor"
)

// source is what doctor's code says about its rules.
type source struct {
	uses  map[string][]string // for each function, all names in its body; methods of one name count as one
	rules map[string][]string // the same for the row of each rule
}

// namesIn gives selectors a leading dot, so that a variable is not taken for a method.
func namesIn(node ast.Node) (names []string) {
	for n := range ast.Preorder(node) {
		switch n := n.(type) {
		case *ast.Ident:
			names = append(names, n.Name)
		case *ast.SelectorExpr:
			names = append(names, "."+n.Sel.Name)
		}
	}
	return names
}

func readDoctor(t *testing.T) source {
	s := source{map[string][]string{}, map[string][]string{}}
	paths, _ := filepath.Glob(filepath.Join(testenv.Root(), "internal/tools/doctor/*.go"))
	for _, path := range slices.DeleteFunc(paths, func(path string) bool { return strings.HasSuffix(path, "_test.go") }) {
		file, err := parser.ParseFile(token.NewFileSet(), path, nil, parser.SkipObjectResolution)
		if err != nil {
			t.Fatal(err)
		}
		for node := range ast.Preorder(file) {
			switch n := node.(type) {
			case *ast.FuncDecl:
				name := n.Name.Name
				if n.Recv != nil {
					name = "." + name
				}
				s.uses[name] = append(s.uses[name], namesIn(n.Body)...)
			case *ast.CompositeLit: // a row begins with a constant, a name and a severity
				if len(n.Elts) < 3 || !slices.Contains(namesIn(n.Elts[2]), "report") {
					continue
				}
				if literal, ok := n.Elts[1].(*ast.BasicLit); ok {
					name, _ := strconv.Unquote(literal.Value)
					s.rules[name] = namesIn(n)
				}
			}
		}
	}
	return s
}

// mayPrintCommands reports whether code with these names can reach report.Command, which makes every command line.
func (s source) mayPrintCommands(names []string, seen map[string]bool) bool {
	return slices.ContainsFunc(names, func(name string) bool {
		if seen[name] {
			return false
		}
		seen[name] = true
		return name == ".Command" || s.mayPrintCommands(s.uses[name], seen)
	})
}

// TestEveryRemedy confirms that each trouble causes the findings that it names, and runs their commands.
func TestEveryFindingWithCommandsHasATrouble(t *testing.T) {
	s := readDoctor(t)
	for name, want := range map[string]bool{"stuck-reassignment": true, "name-collision": false} {
		if got := s.mayPrintCommands(s.rules[name], map[string]bool{}); got != want {
			t.Fatalf("%s: reading the code says %v about commands, want %v", name, got, want)
		}
	}
	for _, name := range doctor.Names() {
		staged := slices.ContainsFunc(slices.Concat(troubles, missedRequests), func(t trouble) bool { return slices.Contains(strings.Fields(t.findings), name) })
		if name == "reassignment-slow" || name == "reassignment-stalled" { // they need large logs; throttle_test.go runs their command
			continue
		}
		if s.rules[name] == nil {
			t.Errorf("the row of %s was not found in the code", name)
		} else if unknown := slices.Contains(s.rules[name], "nil"); !staged && (unknown || s.mayPrintCommands(s.rules[name], map[string]bool{})) {
			t.Errorf("%s can print commands, but no trouble causes it; see doc.go", name)
		}
	}
}
