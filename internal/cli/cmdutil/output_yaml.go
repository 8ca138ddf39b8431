package cmdutil

import (
	"bytes"
	"cmp"
	"encoding/json"
	"io"

	"go.yaml.in/yaml/v3"
)

// printYAML converts from JSON, which keeps the field names the same.
func printYAML(w io.Writer, data any) error {
	raw, err := json.Marshal(data)
	if err != nil {
		return err
	}
	b := yamlBuilder{pieceSize: 4 << 10, convert: yamlConverter(raw)}
	if err := b.add(raw, ""); err != nil {
		return err
	}
	_, err = w.Write(b.text)
	return err
}

// yamlBuilder converts a large list or map one entry at a time. The YAML library keeps all events of
// a document until its end, which takes about a hundred times the size of the text.
type yamlBuilder struct {
	pieceSize int // lists and maps with more bytes of JSON are split
	convert   func(raw []byte) ([]byte, error)
	text      []byte
}

// yamlEntry is an item of a list, or a key and its value. frame returns a list or map
// that has only this entry, with the given value.
type yamlEntry struct {
	value json.RawMessage
	frame func(value json.RawMessage) any
}

func (b *yamlBuilder) splits(raw []byte) bool {
	return len(raw) > b.pieceSize && (raw[0] == '[' || raw[0] == '{')
}

// add appends a JSON value as YAML.
func (b *yamlBuilder) add(raw []byte, indent string) error {
	if !b.splits(raw) {
		return b.addPiece(json.RawMessage(raw), indent, "")
	}
	entries, err := entriesOf(raw)
	if err != nil {
		return err
	}
	for _, e := range entries {
		if err := b.addEntry(e, indent); err != nil {
			return err
		}
	}
	return nil
}

func (b *yamlBuilder) addEntry(e yamlEntry, indent string) error {
	if !b.splits(e.value) {
		return b.addPiece(e.frame(e.value), indent, "")
	}
	// The library writes the key or the dash for a placeholder, which the value then replaces.
	if err := b.addPiece(e.frame(json.RawMessage("[0]")), indent, "- 0\n"); err != nil {
		return err
	}
	return b.add(e.value, indent+"  ")
}

// addPiece appends the YAML of a small value, less the given suffix. The first line may continue the text's last.
func (b *yamlBuilder) addPiece(value any, indent, suffix string) error {
	raw, err := json.Marshal(value)
	if err != nil {
		return err
	}
	piece, err := b.convert(raw)
	if err != nil {
		return err
	}
	for line := range bytes.Lines(bytes.TrimSuffix(piece, []byte(suffix))) {
		if bytes.HasSuffix(b.text, []byte("\n")) && line[0] != '\n' {
			b.text = append(b.text, indent...)
		}
		b.text = append(b.text, line...)
	}
	return nil
}

// entriesOf splits a JSON list or object into entries, in the order in which the library prints them.
func entriesOf(raw []byte) (entries []yamlEntry, _ error) {
	if raw[0] == '[' {
		var items []json.RawMessage
		err := json.Unmarshal(raw, &items)
		for _, item := range items {
			entries = append(entries, yamlEntry{item, func(v json.RawMessage) any { return []any{v} }})
		}
		return entries, err
	}
	var fields map[string]json.RawMessage
	if err := json.Unmarshal(raw, &fields); err != nil {
		return nil, err
	}
	// The library puts t-2 before t-10, and reveals its order only by encoding a map.
	visitors := map[string]yamlVisitor{}
	for key, value := range fields {
		visitors[key] = func() {
			entries = append(entries, yamlEntry{value, func(v json.RawMessage) any { return map[string]any{key: v} }})
		}
	}
	_, err := yaml.Marshal(visitors)
	return entries, err
}

// yamlVisitor is called when the library encodes it.
type yamlVisitor func()

func (visit yamlVisitor) MarshalYAML() (any, error) {
	visit()
	return nil, nil
}

// yamlConverter returns the function that converts the pieces of a document, all in one style of quoting.
func yamlConverter(document []byte) func(piece []byte) ([]byte, error) {
	// Package json has already escaped these two, which the YAML library would take for line breaks.
	hasSeparators := bytes.Contains(document, []byte(`\u2028`)) || bytes.Contains(document, []byte(`\u2029`))
	hasEscapes := hasSeparators || bytes.ContainsFunc(document, needsEscape)
	return func(piece []byte) ([]byte, error) { return jsonToYAML(piece, hasEscapes) }
}

func jsonToYAML(raw []byte, hasEscapes bool) ([]byte, error) {
	var tree any
	if err := yaml.Unmarshal(escapeRunes(raw, yamlEscape), &tree); err != nil {
		return nil, err
	}
	if hasEscapes {
		node := new(yaml.Node)
		if err := node.Encode(tree); err != nil {
			return nil, err
		}
		quoteForEscapes(node)
		tree = node
	}
	var text bytes.Buffer
	e := yaml.NewEncoder(&text)
	e.SetIndent(2)
	if err := cmp.Or(e.Encode(tree), e.Close()); err != nil {
		return nil, err
	}
	return escapeRunes(text.Bytes(), yamlEscape), nil
}
