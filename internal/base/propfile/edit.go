package propfile

import (
	"bytes"
	"maps"
	"regexp"
	"strings"
)

var physicalLine = regexp.MustCompile(`[^\r\n]*(?:\r\n|\r|\n)|[^\r\n]+`)

// Edit returns a properties file without the keys that drop selects and with those of set.
// A key that exists changes in place; new ones follow at the end, below the comment heading.
// All other bytes stay as they are. data must have no byte order mark, and Parse must accept it.
func Edit(data []byte, drop func(key string) bool, set map[string]string, heading string) []byte {
	newline := "\n"
	if bytes.Contains(data, []byte("\r\n")) {
		newline = "\r\n"
	}
	var out []byte
	write := func(text string) { out = append(out, strings.ReplaceAll(text, "\n", newline)...) }
	added := maps.Clone(set)
	for _, entry := range entries(data) {
		key, value := keyOf(entry)
		wanted, isSet := set[key]
		switch {
		case isSet && wanted != value:
			write(Format(map[string]string{key: wanted}))
		case isSet || key == "" || !drop(key):
			out = append(out, entry...)
		}
		delete(added, key)
	}
	if len(added) == 0 {
		return out
	}
	if len(out) > 0 && out[len(out)-1] != '\n' {
		write("\n")
	}
	// The empty line also ends an entry whose last line is continued.
	write("\n# " + heading + "\n" + Format(added))
	return out
}

// entries splits data into comments, empty lines, and keys with their continued lines.
func entries(data []byte) (all [][]byte) {
	var entry []byte
	for _, line := range physicalLine.FindAll(data, -1) {
		text := bytes.TrimRight(bytes.TrimLeft(line, " \t\f"), "\r\n")
		comment := entry == nil && bytes.IndexAny(text, "#!") == 0
		entry = append(entry, line...)
		if comment || (len(text)-len(bytes.TrimRight(text, `\`)))%2 == 0 {
			all, entry = append(all, entry), nil
		}
	}
	if entry != nil {
		all = append(all, entry)
	}
	return all
}

// keyOf returns the key and value of one entry, or "" if it has no key.
func keyOf(entry []byte) (key, value string) {
	parsed, _ := Parse(entry) // the whole file was accepted
	for key, value := range parsed {
		return key, value
	}
	return "", ""
}
