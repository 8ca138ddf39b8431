package repository

import (
	"fmt"
	"go/ast"
	"go/doc"
	"go/parser"
	"go/token"
	"io/fs"
	"path"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"github.com/zkcontroller/zkcontroller/internal/tests/testenv"
)

// go doc shows an alias without the fields of its type, so the alias's comment gives the command that shows them.
func TestAliasesNameTheirDocumentation(t *testing.T) {
	t.Chdir(testenv.Root())
	skipped := []string{"internal", "testdata", "vendor", "out", "brokers"}
	aliases := 0
	err := filepath.WalkDir(".", func(name string, d fs.DirEntry, err error) error {
		if err != nil {
			return err
		}
		hidden := name != "." && strings.HasPrefix(d.Name(), ".")
		if d.IsDir() && (hidden || slices.Contains(skipped, d.Name())) {
			return fs.SkipDir
		}
		if filepath.Ext(name) == ".go" && !strings.HasSuffix(name, "_test.go") {
			aliases += checkAliasComments(t, name)
		}
		return nil
	})
	if err != nil || aliases == 0 {
		t.Fatalf("found %d aliases; error %v", aliases, err)
	}
}

// checkAliasComments checks a file's exported aliases of other packages' types, and returns their number.
func checkAliasComments(t *testing.T, name string) (aliases int) {
	t.Helper()
	fset := token.NewFileSet()
	file, err := parser.ParseFile(fset, name, nil, parser.ParseComments)
	if err != nil {
		t.Fatal(err)
	}
	imports := map[string]string{}
	for _, spec := range file.Imports {
		imported := strings.Trim(spec.Path.Value, `"`)
		if spec.Name != nil {
			imports[spec.Name.Name] = imported
		} else {
			imports[path.Base(imported)] = imported
		}
	}
	pkg, err := doc.NewFromFiles(fset, []*ast.File{file}, name)
	if err != nil {
		t.Fatal(err)
	}
	for _, exported := range pkg.Types {
		spec := exported.Decl.Specs[0].(*ast.TypeSpec)
		target, foreign := spec.Type.(*ast.SelectorExpr)
		if !spec.Assign.IsValid() || !foreign {
			continue
		}
		aliases++
		command := fmt.Sprintf("go doc %s %s", imports[target.X.(*ast.Ident).Name], target.Sel.Name)
		if !strings.Contains(exported.Doc, "\t"+command+"\n") {
			t.Errorf("%s: the comment of %s needs the indented line %q", name, exported.Name, command)
		}
	}
	return aliases
}
