package listeners_test

import (
	"fmt"
	"go/ast"
	"go/parser"
	"go/token"
	"io/fs"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"github.com/zkcontroller/zkcontroller/listeners"
	"github.com/zkcontroller/zkcontroller/zkpaths"
)

// A name gives the read that sets the watch, and the watch leads to an event.
func ExampleDir_Read() {
	read := listeners.DeleteTopics.Read()
	fmt.Println(read.Path, read.Op == zkpaths.GetChildren, read.Watch)

	ev, _ := listeners.Event(zkpaths.Notice{Type: zkpaths.NodeChildrenChanged, Path: read.Path})
	fmt.Println(ev.Name())
	// Output:
	// /admin/delete_topics true true
	// TopicDeletion
}

// A watch that is set elsewhere may have no row in Paths, and would then fire unnoticed. Literals without field names
// are left to go vet.
func TestNoOtherPartOfTheControllerSetsAWatch(t *testing.T) {
	files := token.NewFileSet()
	check := func(path string, _ fs.DirEntry, err error) error {
		if err != nil || !strings.HasSuffix(path, ".go") || strings.HasSuffix(path, "_test.go") {
			return err
		}
		file, err := parser.ParseFile(files, path, nil, parser.SkipObjectResolution)
		if err != nil {
			return err
		}
		for node := range ast.Preorder(file) {
			if setsWatch(node) {
				t.Errorf("%s sets a watch; name it in listeners/watches.go, and use its Read", files.Position(node.Pos()))
			}
		}
		return nil
	}
	for _, dir := range []string{"controller", "reassign", "statemachine", "internal/controllerparts"} {
		if err := filepath.WalkDir(filepath.Join("..", dir), check); err != nil {
			t.Fatal(err)
		}
	}
}

// setsWatch reports whether node gives a value to a field Watch. A literal may copy that field, as a record does.
func setsWatch(node ast.Node) bool {
	switch node := node.(type) {
	case *ast.KeyValueExpr:
		key, ok := node.Key.(*ast.Ident)
		return ok && key.Name == "Watch" && !isWatchField(node.Value)
	case *ast.AssignStmt:
		return slices.ContainsFunc(node.Lhs, isWatchField)
	}
	return false
}

func isWatchField(e ast.Expr) bool {
	field, ok := e.(*ast.SelectorExpr)
	return ok && field.Sel.Name == "Watch"
}
