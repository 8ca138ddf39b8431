package dashboard

import (
	"errors"
	"fmt"
	"html/template"
	"io"
	"slices"
	"strings"
	"testing"
	"text/template/parse"

	"github.com/jba/templatecheck"

	"github.com/zkcontroller/zkcontroller/internal/dashboard/actions"
)

// views has the type that each page gives to its template.
var views = map[string]any{
	"actions":    actionsView{},
	"cluster":    clusterView{},
	"done":       planView{},
	"event":      eventView{},
	"failure":    "",
	"frame":      frame{},
	"group":      groupPageView{},
	"groups":     groupsView{},
	"help":       false,
	"loading":    nil,
	"missing":    "",
	"no-topic":   "",
	"partition":  partitionView{},
	"partitions": partitionsView{},
	"preview":    planView{},
	"stories":    storiesView{},
	"story":      storyView{},
	"story-note": storyNoteView{},
	"timeline":   timelinePageView{},
	"topic":      topicView{},
	"topics":     topicsView{},
	"znode":      znodeView{},
}

// The types cannot show a nil pointer or an index out of range. Free play in package replay looks for those.
func TestEveryBranchOfEveryTemplateFitsItsTypes(t *testing.T) {
	c := newTypeChecker(parseTemplates())
	defined := c.set.Templates()
	for name, view := range views {
		if err := c.check(name, view); err != nil {
			t.Errorf("page %s: %v", name, err)
		}
	}
	for _, d := range defined {
		isFile := d.Name() == "" || strings.HasSuffix(d.Name(), ".html")
		if !isFile && !c.reached[d.Name()] {
			t.Errorf("no page reaches the template %q: add it to views, or delete it", d.Name())
		}
	}
}

// html/template works out the escaping of all branches when a template first runs, whatever its data.
func TestEveryTemplateCanBeEscaped(t *testing.T) {
	for name := range views {
		if err, ok := errors.AsType[*template.Error](templates().ExecuteTemplate(io.Discard, name, nil)); ok {
			t.Error(err)
		}
	}
}

func TestTypeCheckerFindsMistakes(t *testing.T) {
	var view struct {
		Lag  int64
		Name string
		Any  any
	}
	for text, want := range map[string]string{
		`{{counted .Lag "record"}}`:    "expected int; found int64",
		`{{inc .Any}}`:                 "expected int",
		`{{.Any.Name}}`:                "interface type",
		`{{if not .Typo}}{{end}}`:      "Typo",
		`{{if and .Lag .Typo}}{{end}}`: "Typo",
		`{{if lt .Name 1}}{{end}}`:     "incompatible types",
		`{{.Lag | inc}}`:               "cannot be checked",
		`{{call .Name}}`:               "cannot be checked",
		`{{template "typo"}}`:          "not defined",

		`{{template "name" .Name}}{{template "name" .Lag}}`: "expected string",
	} {
		set := parseTemplates()
		template.Must(set.New("planted").Parse("{{if true}}{{else}}" + text + "{{end}}"))
		if err := newTypeChecker(set).check("planted", view); err == nil || !strings.Contains(err.Error(), want) {
			t.Errorf("%s: got %v, want %q", text, err, want)
		}
	}
}

// typeChecker runs templatecheck in its strict mode, since the other skips the arguments of "and" and "or", whatever is
// behind an interface, and all but the first call of a template. It rewrites what even the strict mode would miss or refuse.
type typeChecker struct {
	set     *template.Template
	reached map[string]bool
	copies  int
}

func newTypeChecker(set *template.Template) *typeChecker {
	set.Funcs(template.FuncMap{"not": func(any) bool { return false }}) // the argument of the built-in one is skipped
	return &typeChecker{set: set, reached: map[string]bool{}}
}

func (c *typeChecker) check(name string, view any) error {
	root, err := c.copyOf(name)
	if err != nil {
		return err
	}
	return templatecheck.CheckHTMLStrict(root, view)
}

// copyOf returns a rewritten copy of a template. Each call needs its own, since a template may have only one type.
func (c *typeChecker) copyOf(name string) (*template.Template, error) {
	original := c.set.Lookup(name)
	if original == nil {
		return nil, fmt.Errorf("the template %q is not defined", name)
	}
	c.reached[name] = true
	tree := original.Tree.Copy()
	if err := c.rewrite(tree.Root); err != nil {
		return nil, err
	}
	c.copies++
	return c.set.AddParseTree(fmt.Sprint(name, "#", c.copies), tree)
}

func (c *typeChecker) rewrite(node parse.Node) error {
	switch n := node.(type) {
	case *parse.TemplateNode:
		called, err := c.copyOf(n.Name)
		if err != nil {
			return err
		}
		n.Name = called.Name()
	case *parse.IdentifierNode:
		if slices.Contains([]string{"lt", "le", "gt", "ge"}, n.Ident) {
			n.Ident = "eq" // only its operands are compared with each other
		}
	case *parse.PipeNode:
		if n != nil && hidesArguments(n) {
			return fmt.Errorf("{{%s}} cannot be checked: call a function or method with all its arguments", n)
		}
	}
	for _, child := range childrenOf(node) {
		if err := c.rewrite(child); err != nil {
			return err
		}
	}
	return nil
}

func hidesArguments(n *parse.PipeNode) bool {
	return len(n.Cmds) > 1 || n.Cmds[0].Args[0].String() == "call"
}

func childrenOf(node parse.Node) []parse.Node {
	switch n := node.(type) {
	case *parse.ListNode:
		if n != nil {
			return n.Nodes
		}
	case *parse.PipeNode:
		if n != nil {
			return n.Cmds[0].Args
		}
	case *parse.ActionNode:
		return []parse.Node{n.Pipe}
	case *parse.TemplateNode:
		return []parse.Node{n.Pipe}
	case *parse.ChainNode:
		return []parse.Node{n.Node}
	case *parse.IfNode:
		return []parse.Node{n.Pipe, n.List, n.ElseList}
	case *parse.WithNode:
		return []parse.Node{n.Pipe, n.List, n.ElseList}
	case *parse.RangeNode:
		return []parse.Node{n.Pipe, n.List, n.ElseList}
	}
	return nil
}

func TestFailedStoryStepDoesNotSayWhatToLookAt(t *testing.T) {
	const look = "broker 2 leads"
	for _, failure := range []string{"", "broker 2 is down"} {
		v := storyView{Progress: actions.Progress{Failed: failure}, Now: actions.Step{Look: look}, Timeline: &timelineView{}}
		var page strings.Builder
		if err := templates().ExecuteTemplate(&page, "story", v); err != nil {
			t.Fatal(err)
		}
		if got, want := strings.Contains(page.String(), look), failure == ""; got != want {
			t.Errorf("with the failure %q, the page says what to look at: %t, want %t", failure, got, want)
		}
	}
}
