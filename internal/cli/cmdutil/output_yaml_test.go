package cmdutil

import (
	"bytes"
	"encoding/json"
	"fmt"
	"strings"
	"testing"
)

func FuzzYAMLInPiecesIsUnchanged(f *testing.F) {
	texts := []string{"", "a", "yes", "012", "- 0", "a: b", "a\nb", "a\n\nb\n\n", " a\nb", "\n", "\ta\n", "\u2028", "\x7f", "é<", strings.Repeat("k ", 100)}
	for _, key := range texts {
		for _, value := range texts {
			f.Add(key, value)
		}
	}
	f.Fuzz(func(t *testing.T, key, value string) {
		leaves := []any{value, 1.5, int64(1) << 62, nil, true, []any{}, map[string]any{}}
		raw, err := json.Marshal(map[string]any{
			"t-10": []any{leaves, map[string]any{key: leaves}, value},
			"t-2":  map[string]any{key: map[string]any{key: value}},
			"t-3":  value,
		})
		if err != nil {
			t.Fatal(err)
		}
		convert := yamlConverter(raw)
		want, err := convert(raw)
		if err != nil {
			return // the library cannot print this at once
		}
		b := yamlBuilder{pieceSize: len("[]"), convert: convert}
		if err := b.add(raw, ""); err != nil || !bytes.Equal(b.text, want) {
			t.Errorf("%q, %q: %v; got\n%s\nwant\n%s", key, value, err, b.text, want)
		}
	})
}

func TestYAMLLibraryGetsOnlySmallPieces(t *testing.T) {
	sizes := map[string]int{}
	for i := range 200 {
		sizes[fmt.Sprint("t-", i)] = i
	}
	raw, err := json.Marshal([]any{map[string]any{"partitions": make([]int, 200), "sizes": sizes}})
	if err != nil {
		t.Fatal(err)
	}
	largest := 0
	b := yamlBuilder{pieceSize: 100, convert: func(piece []byte) ([]byte, error) {
		largest = max(largest, len(piece))
		return jsonToYAML(piece, false)
	}}
	if err := b.add(raw, ""); err != nil || largest > 100 {
		t.Errorf("the largest piece has %d bytes: %v", largest, err)
	}
}

func TestYAMLKeepsLineSeparators(t *testing.T) {
	for text, want := range map[string]string{"a\u2028b": `- "a\Lb"`, "a\u2029b": `- "a\Pb"`} {
		var got strings.Builder
		if err := printYAML(&got, []string{text}); err != nil || got.String() != want+"\n" {
			t.Errorf("%q: got %q, %v", text, got.String(), err)
		}
	}
}
