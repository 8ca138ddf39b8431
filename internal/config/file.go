package config

import (
	"bytes"
	"cmp"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"path/filepath"
	"slices"
	"strings"

	"go.yaml.in/yaml/v3"

	"github.com/zkcontroller/zkcontroller/internal/base/propfile"
	"github.com/zkcontroller/zkcontroller/internal/base/userfile"
	"github.com/zkcontroller/zkcontroller/internal/rules/configkeys"
)

// maxKeys is some thirty times the number of Kafka's keys. It bounds the search for misspellings,
// and the YAML library's check for repeated keys, which compares all pairs.
const maxKeys = 10_000

// maxKeyLength is in bytes, and more than ten times the length of Kafka's longest key.
const maxKeyLength = 1000

// maxValueBytes limits all values together like the file, since a short alias can repeat a long value.
const maxValueBytes = int(userfile.Settings)

var errTooManyKeys = fmt.Errorf("it has more than %d keys; give --config a YAML file or server.properties", maxKeys)

// readFile returns the file's keys and values as they are written.
func readFile(path string) (map[string]string, error) {
	raw, err := userfile.Read(path, userfile.Settings)
	if err != nil {
		return nil, fmt.Errorf("read the configuration: %w; give --config a readable YAML file or server.properties", err)
	}
	data := propfile.Text(raw)
	extension, start := strings.ToLower(filepath.Ext(path)), string(bytes.TrimSpace(data))
	switch {
	case extension == ".toml", strings.HasPrefix(start, "<"), bytes.ContainsRune(data, 0):
		// Almost any bytes are a legal properties file, whose keys would all be ignored.
		return nil, fmt.Errorf("%s is not a server.properties, YAML or JSON file; write it as lines of KEY=VALUE", path)
	case extension == ".yaml", extension == ".yml", extension == ".json", strings.HasPrefix(start, "{"), strings.HasPrefix(start, "---"):
		values, err := readYAML(data)
		if err != nil {
			return nil, fmt.Errorf("%s: %w", path, err)
		}
		return values, nil
	}
	values, err := propfile.Parse(raw)
	if err != nil {
		return nil, fmt.Errorf("%s is not a valid server.properties: %w; correct the line named", path, err)
	}
	if len(values) > maxKeys {
		return nil, fmt.Errorf("%s: %w", path, errTooManyKeys)
	}
	// The lines of a private key would be taken for unknown keys, and be printed in a warning.
	if _, split := values["-----END"]; split {
		return nil, fmt.Errorf("%s has PEM text that is not part of a value; end each of its lines but the last with a backslash", path)
	}
	for key := range values {
		if err := checkKeyLength(key); err != nil {
			return nil, fmt.Errorf("%s: %w", path, err)
		}
	}
	return values, nil
}

func checkKeyLength(key string) error {
	if len(key) > maxKeyLength {
		return fmt.Errorf("the key that begins with %.20q is longer than %d bytes; correct or remove it", printableKey(key), maxKeyLength)
	}
	return nil
}

func readYAML(data []byte) (map[string]string, error) {
	if json.Valid(data) { // the YAML library lacks these escapes of JSON, and refuses half a pair
		data, _ = propfile.JoinSurrogates([]byte(strings.NewReplacer(`\\`, `\\`, `\/`, `/`).Replace(string(data))))
	}
	values, err := decodeYAML(data)
	if _, refused := errors.AsType[syntaxError](err); refused {
		return nil, explainYAML(data, err)
	}
	return values, err
}

func decodeYAML(data []byte) (map[string]string, error) {
	out := flattened{values: map[string]string{}}
	for decoder := yaml.NewDecoder(bytes.NewReader(data)); ; {
		var document yaml.Node
		err := decoder.Decode(&document)
		if errors.Is(err, io.EOF) {
			return out.values, nil
		}
		if len(out.values)+countKeys(&document) > maxKeys {
			return nil, errTooManyKeys
		}
		if err != nil {
			return nil, syntaxError{err}
		}
		if err := cmp.Or(checkComments(&document), checkRepeats(&document)); err != nil {
			return nil, err
		}
		// A full decoding refuses aliases that contain themselves, which flatten would follow forever.
		if err := document.Decode(new(map[string]any)); err != nil {
			return nil, syntaxError{err}
		}
		if err := out.flatten("", &document); err != nil {
			return nil, err
		}
	}
}

func countKeys(node *yaml.Node) (n int) {
	if node.Kind == yaml.MappingNode {
		n = len(node.Content) / 2
	}
	for _, child := range node.Content {
		n += countKeys(child)
	}
	return n
}

// checkComments refuses a key that begins with a comment of JavaScript, which YAML takes for a part of the key.
// A key in quotes is meant: "//" is a common way to put a remark into JSON.
func checkComments(node *yaml.Node) error {
	for i, child := range node.Content {
		plainKey := node.Kind == yaml.MappingNode && i%2 == 0 && child.Style == 0
		comment := strings.HasPrefix(child.Value, "/*") || strings.HasPrefix(child.Value, "//")
		if plainKey && comment {
			return commentError(child.Line)
		}
		if err := checkComments(child); err != nil {
			return err
		}
	}
	return nil
}

// checkRepeats refuses a map that has a key twice. The library would too, but it makes an error for
// each pair of equal keys, and a few thousand of them exhaust the memory.
func checkRepeats(node *yaml.Node) error {
	type key struct {
		kind yaml.Kind
		text string
	}
	lines := map[key]int{}
	for i, child := range node.Content {
		if node.Kind == yaml.MappingNode && i%2 == 0 {
			k := key{child.Kind, child.Value}
			if first, repeated := lines[k]; repeated {
				return fmt.Errorf("line %d repeats a key of line %d; keep one", child.Line, first)
			}
			lines[k] = child.Line
		}
		if err := checkRepeats(child); err != nil {
			return err
		}
	}
	return nil
}

// flattened collects the keys and values of a YAML file.
type flattened struct {
	values map[string]string
	size   int // of all values, in bytes
}

// flatten joins nested names with dots, so that broker: {id: 1} and "broker.id": 1 say the same.
func (out *flattened) flatten(prefix string, mapping *yaml.Node) error {
	var entries map[string]yaml.Node
	if err := mapping.Decode(&entries); err != nil {
		return syntaxError{err}
	}
	for name, entry := range entries {
		key, node := prefix+name, resolved(&entry)
		if err := checkKeyLength(key); err != nil {
			return fmt.Errorf("line %d: %w", entry.Line, err)
		}
		if losesText(key, node) {
			return fmt.Errorf("line %d: the value of %s begins with a character that has a meaning in YAML; put it in single quotes", entry.Line, printableKey(key))
		}
		if node.Kind == yaml.MappingNode {
			if err := out.flatten(key+".", node); err != nil {
				return err
			}
			continue
		}
		if _, twice := out.values[key]; twice {
			return fmt.Errorf("line %d: %s is given twice; keep one", entry.Line, printableKey(key))
		}
		texts, ok := textsOf(node)
		if !ok {
			return fmt.Errorf("line %d: %s has a list or a map inside a list; give plain values", entry.Line, printableKey(key))
		}
		for _, text := range texts { // before joining them takes the memory
			out.size += len(text) + len(",")
			if out.size > maxValueBytes {
				return fmt.Errorf("line %d: with their aliases expanded, the values exceed %d MiB; use fewer aliases", entry.Line, maxValueBytes>>20)
			}
		}
		out.values[key] = strings.Join(texts, ",")
		if len(out.values) > maxKeys { // countKeys does not follow aliases
			return errTooManyKeys
		}
	}
	return nil
}

// losesText reports whether YAML has taken a value, or its beginning, for syntax: a tag
// that nothing here defines, an anchor without a value, or brackets around a secret.
func losesText(key string, node *yaml.Node) bool {
	standard := []string{"!!str", "!!int", "!!float", "!!bool", "!!null", "!!timestamp", "!!binary", "!!seq", "!!map"}
	_, name := configkeys.Split(key)
	k, _ := configkeys.Find(name)
	return node.Style&yaml.TaggedStyle != 0 && !slices.Contains(standard, node.Tag) ||
		node.Anchor != "" && node.ShortTag() == "!!null" && node.Value == "" ||
		k.Secret() && (node.Kind == yaml.MappingNode || node.Style&yaml.FlowStyle != 0)
}

// textsOf returns a scalar, or the scalars of a list, as written, since 2.10 and 0012 are not numbers to Kafka.
func textsOf(node *yaml.Node) ([]string, bool) {
	items := []*yaml.Node{node}
	if node.Kind == yaml.SequenceNode {
		items = node.Content
	}
	var texts []string
	for _, item := range items {
		if item = resolved(item); item.Kind != yaml.ScalarNode {
			return nil, false
		}
		if item.ShortTag() != "!!null" {
			texts = append(texts, item.Value)
		}
	}
	return texts, true
}

func resolved(node *yaml.Node) *yaml.Node {
	if node.Kind == yaml.AliasNode {
		return node.Alias
	}
	return node
}
