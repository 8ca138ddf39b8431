package controller

import (
	"go/ast"
	"go/parser"
	"go/token"
	"path/filepath"
	"reflect"
	"strings"
	"testing"
)

// ownFiles has the additions that stay in this package, by their field in Controller, with the prefix of their files.
var ownFiles = map[string]string{"guard": "lostdisks", "repair": "repair", "late": "latewrites", "fast": "fast", "rec": "record"}

// The compiler protects the state of the additions that have packages. This does it for the others.
func TestOnlyAnAdditionsFilesUseItsFields(t *testing.T) {
	files, _ := filepath.Glob("*.go")
	fset, uses := token.NewFileSet(), 0
	for _, name := range files {
		if strings.HasSuffix(name, "_test.go") {
			continue
		}
		file, err := parser.ParseFile(fset, name, nil, parser.SkipObjectResolution)
		if err != nil {
			t.Fatal(err)
		}
		for node := range ast.Preorder(file) {
			addition, field, ok := fieldOfAddition(node)
			if !ok {
				continue
			}
			uses++
			if prefix := ownFiles[addition]; !strings.HasPrefix(name, prefix) {
				t.Errorf("%s uses %s.%s; call a method in %s*.go instead", fset.Position(node.Pos()), addition, field, prefix)
			}
		}
	}
	if uses == 0 {
		t.Error("no use of a field was found, not even in the additions' own files")
	}
}

// fieldOfAddition recognizes an expression such as c.late.topics.
func fieldOfAddition(node ast.Node) (addition, field string, ok bool) {
	outer, ok := node.(*ast.SelectorExpr)
	if !ok {
		return "", "", false
	}
	inner, ok := outer.X.(*ast.SelectorExpr)
	if !ok || ownFiles[inner.Sel.Name] == "" {
		return "", "", false
	}
	holder, _ := reflect.TypeFor[Controller]().FieldByName(inner.Sel.Name)
	state := holder.Type
	if state.Kind() == reflect.Pointer {
		state = state.Elem()
	}
	_, ok = state.FieldByName(outer.Sel.Name)
	return inner.Sel.Name, outer.Sel.Name, ok
}
