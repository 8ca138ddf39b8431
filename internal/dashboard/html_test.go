package dashboard_test

import (
	"encoding/xml"
	"io"
	"slices"
	"strings"
	"testing"
)

// element is a part of a page. Text has no name.
type element struct {
	name, data string
	attrs      map[string]string
	children   []*element
}

// parse reads a page with the lenient mode of the XML parser, and fails unless its tags are balanced.
func parse(t testing.TB, page string) *element {
	t.Helper()
	d := xml.NewDecoder(strings.NewReader(page))
	d.Strict, d.Entity = false, xml.HTMLEntity
	open := []*element{{}}
	for {
		token, err := d.RawToken()
		if err == io.EOF && len(open) == 1 {
			return open[0]
		}
		must(t, err)
		parent := open[len(open)-1]
		switch token := token.(type) {
		case xml.CharData:
			parent.children = append(parent.children, &element{data: string(token)})
		case xml.StartElement:
			e := &element{name: strings.ToLower(token.Name.Local), attrs: map[string]string{}}
			for _, a := range token.Attr {
				e.attrs[strings.ToLower(a.Name.Local)] = a.Value
			}
			// The options of a datalist have no end tag.
			if parent.children = append(parent.children, e); !slices.Contains(xml.HTMLAutoClose, e.name) && e.name != "wbr" && parent.name != "datalist" {
				open = append(open, e)
			}
		case xml.EndElement:
			if token.Name.Local == parent.name {
				open = open[:len(open)-1]
			} else if parent.name != "datalist" {
				t.Fatalf("</%s> ends <%s> at: %s", token.Name.Local, parent.name, page[max(d.InputOffset()-200, 0):d.InputOffset()])
			}
		}
	}
}

// all returns the descendants with a tag, or with "#id", or all of them for "*".
func (e *element) all(selector string) (found []*element) {
	for _, c := range e.children {
		if c.name != "" && (selector == "*" || selector == c.name || selector == "#"+c.attrs["id"]) {
			found = append(found, c)
		}
		found = append(found, c.all(selector)...)
	}
	return found
}

// one returns the first of all, or an empty element.
func (e *element) one(selector string) *element { return append(e.all(selector), &element{})[0] }

func (e *element) text() string {
	parts := []string{e.data}
	for _, c := range e.children {
		parts = append(parts, c.text())
	}
	return strings.Join(parts, "")
}

// textBeside returns the text without that of the element with an id.
func (e *element) textBeside(id string) string {
	return strings.Replace(e.text(), e.one(id).text(), "", 1)
}

// rows returns the names of the partitions in the map of a page.
func (e *element) rows() (names []string) {
	for _, tr := range e.one("#map").one("tbody").all("tr") {
		names = append(names, tr.attrs["data-key"])
	}
	return names
}

// lines returns the summaries of the timeline on a page, newest first.
func (e *element) lines() (texts []string) {
	for _, summary := range e.one("#lines").all("summary") {
		texts = append(texts, summary.text())
	}
	return texts
}

// next returns the address of the next page within a pager, or "".
func (e *element) next() string {
	for _, a := range e.all("a") {
		if a.attrs["rel"] == "next" {
			return a.attrs["href"]
		}
	}
	return ""
}

// wantInert fails if a page has inline script or style, or refers to another origin.
func wantInert(t testing.TB, address string, page *element) {
	t.Helper()
	for _, e := range page.all("*") {
		if slices.Contains([]string{"style", "iframe", "object", "embed", "base"}, e.name) ||
			e.name == "script" && (!strings.HasPrefix(e.attrs["src"], "/static/") || e.text() != "") {
			t.Errorf("%s has <%s %v>", address, e.name, e.attrs)
		}
		for name, value := range e.attrs {
			local := strings.HasPrefix(value, "#") || strings.HasPrefix(value, "/") && !strings.HasPrefix(value, "//")
			if strings.HasPrefix(name, "on") || name == "style" || slices.Contains([]string{"href", "src", "action", "formaction"}, name) && !local {
				t.Errorf("%s has <%s %s=%q>", address, e.name, name, value)
			}
		}
	}
}
