package main

import (
	"go/parser"
	"go/token"
	"io/fs"
	"path/filepath"
	"strings"
	"testing"
)

// A codec bug would cancel out if a conformance test shared code with zkcontroller. The compiler
// cannot prevent that, because virtual_test.go makes the module depend on it.
func TestOnlyTheVirtualMachineImportsTheProduct(t *testing.T) {
	const product = `"github.com/zkcontroller/zkcontroller`
	allowed := 0
	err := filepath.WalkDir("..", func(path string, _ fs.DirEntry, err error) error {
		if err != nil || filepath.Ext(path) != ".go" {
			return err
		}
		file, err := parser.ParseFile(token.NewFileSet(), path, nil, parser.ImportsOnly)
		if err != nil {
			return err
		}
		for _, spec := range file.Imports {
			if name := spec.Path.Value; strings.HasPrefix(name, product) && !strings.HasPrefix(name, product+"/conformance/") {
				if path == filepath.FromSlash("../isrtrace/virtual_test.go") {
					allowed++
				} else {
					t.Errorf("%s imports %s", path, name)
				}
			}
		}
		return nil
	})
	if err != nil {
		t.Fatal(err)
	}
	if allowed == 0 {
		t.Error("no import of the product was found, not even in virtual_test.go")
	}
}
