package compat

import (
	"go/ast"
	"go/parser"
	"go/token"
	"go/types"
	"strings"
	"testing"
)

type importerFunc func(path string) (*types.Package, error)

func (f importerFunc) Import(path string) (*types.Package, error) { return f(path) }

// compile returns a public package. The text has the declarations of an internal package, a line "---", and its own.
func compile(t *testing.T, internalName, text string) []*types.Package {
	t.Helper()
	var last *types.Package
	config := types.Config{Importer: importerFunc(func(string) (*types.Package, error) { return last, nil })}
	check := func(path, source string) {
		files := token.NewFileSet()
		file, err := parser.ParseFile(files, "", source, 0)
		must(t, err)
		last, err = config.Check(module+"/"+path, files, []*ast.File{file}, nil)
		must(t, err)
	}
	internal, public, _ := strings.Cut(text, "---")
	check("internal/"+internalName, "package "+internalName+"\n"+internal)
	check("p", "package p\nimport in \"internal\"\n"+public)
	return []*types.Package{last}
}

func TestWhichChangesBreakTheAPI(t *testing.T) {
	const released = `
		type Options struct { Record string "json:\"record\""; base }
		type base struct { Depth int }
		type Loan struct{}
		func (*Loan) Take(n int) Receipt
		type Receipt struct { Size int }
		func (Receipt) Sign()
		---
		type Options = in.Options
		type Request struct { Loan *in.Loan }
		type Reader interface { Read() }
		type Source interface { Read() }
		type Event interface { event() }
		type Stop struct{}
		func (Stop) event() {}
		func Open(s Source, more ...int)
		const Limit = 1`
	promises := listAPI(compile(t, "old", released), everything).facts
	for name, c := range map[string]struct {
		replace []string
		breaks  bool
	}{
		"internal types renamed":      {[]string{"type Loan", "type Pool", "(*Loan)", "(*Pool)", "in.Loan", "in.Pool", "Receipt", "Slip"}, false},
		"parameter renamed":           {[]string{"n int", "size int"}, false},
		"exposed by an earlier name":  {[]string{"const", "var A in.Receipt; type B = in.Loan; const"}, false},
		"type moved behind an alias":  {[]string{"---", "type R struct { Loan *Loan }\n---", "Request struct { Loan *in.Loan }", "Request = in.R"}, false},
		"equal types merged":          {[]string{"Source interface { Read() }", "Source = Reader"}, false},
		"receiver becomes a value":    {[]string{"(*Loan)", "(Loan)"}, false},
		"promoted field declared":     {[]string{"; base }", "; Depth int }"}, false},
		"field of an alias renamed":   {[]string{"Record", "Log"}, true},
		"promoted field renamed":      {[]string{"Depth", "Level"}, true},
		"json tag changed":            {[]string{"record", "log"}, true},
		"exposed method renamed":      {[]string{"Take", "Get"}, true},
		"field of its result retyped": {[]string{"Size int", "Size int64"}, true},
		"receiver becomes a pointer":  {[]string{"(Receipt) Sign", "(*Receipt) Sign"}, true},
		"no longer comparable":        {[]string{"Size int", "Size int; parts []int"}, true},
		"interface gains a method":    {[]string{"Reader interface {", "Reader interface { Close();"}, true},
		"different types merged":      {[]string{"Source interface { Read() }", "Source = Event"}, true},
		"no longer an event":          {[]string{"func (Stop) event() {}", ""}, true},
		"no longer variadic":          {[]string{"...int", "[]int"}, true},
		"constant changed":            {[]string{"= 1", "= 2"}, true},
	} {
		t.Run(name, func(t *testing.T) {
			changed := strings.NewReplacer(c.replace...).Replace(released)
			if changed == released {
				t.Fatal("nothing was replaced")
			}
			if broken := brokenPromises(promises, compile(t, "moved", changed)); (len(broken) > 0) != c.breaks {
				t.Errorf("breaks the API: want %t, got %q", c.breaks, broken)
			}
		})
	}
}
