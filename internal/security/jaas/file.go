package jaas

import (
	"errors"
	"fmt"
	"maps"
	"slices"
	"strings"

	"github.com/zkcontroller/zkcontroller/internal/base/propfile"
	"github.com/zkcontroller/zkcontroller/internal/base/userfile"
)

// FileProperty is the system property that names the JAAS file.
const FileProperty = "java.security.auth.login.config"

// Property returns the value of the last -Dname=VALUE in Java's flags, such as
// those in KAFKA_OPTS, or "" if there is none.
func Property(flags, name string) (value string) {
	for flag := range strings.FieldsSeq(flags) {
		if v, ok := strings.CutPrefix(flag, "-D"+name+"="); ok {
			value = v
		}
	}
	return value
}

// File holds the sections of a JAAS file. Use Section to look one up.
type File map[string][]Entry

// ReadFile parses the file that a value of FileProperty names: a path or a file: URL.
func ReadFile(location string) (File, error) {
	text, err := userfile.Read(strings.TrimPrefix(strings.TrimPrefix(location, "="), "file:"), userfile.Settings)
	if err != nil {
		return nil, err
	}
	return ParseFile(string(text))
}

// ParseFile parses sections of the form NAME { ENTRY… };
func ParseFile(text string) (File, error) {
	if text = string(propfile.Text([]byte(text))); strings.ContainsRune(text, 0) {
		return nil, errors.New("the file is binary, or UTF-16 without a byte order mark; save it as UTF-8")
	}
	tokens, err := split(text, `"`)
	if err != nil {
		return nil, err
	}
	p, file := parser{tokens}, File{}
	for p.rest[0].kind != end {
		name, ok := p.take(word)
		if !ok || !p.skip('{') {
			return nil, p.rest[0].fail("expected a section; write NAME { … };")
		}
		if file[name] != nil {
			return nil, p.rest[0].fail("a section appears twice; remove one")
		}
		if file[name], err = p.entries(); err != nil {
			return nil, err
		}
		if !p.skip('}') {
			return nil, p.rest[0].fail("a section does not end; add }; after it")
		}
		p.skip(';')
	}
	return file, nil
}

// Section returns the entries of a section, or nil if there is no such section.
// It refuses values with ${…}: Java replaces them by system properties, and
// taken literally they would be easily guessed passwords.
func (f File) Section(name string) ([]Entry, error) {
	for _, e := range f[name] {
		for _, key := range slices.Sorted(maps.Keys(e.Options)) {
			if strings.Contains(e.Options[key], "${") {
				return nil, fmt.Errorf("%s in section %s contains ${…}, which is not expanded here; write the value itself", key, name)
			}
		}
	}
	return f[name], nil
}
