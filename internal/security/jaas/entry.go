package jaas

import (
	"fmt"
	"slices"
	"strings"
)

// Entry is one login module with its options: CLASS FLAG KEY=VALUE … ;
type Entry struct {
	Class   string
	Options map[string]string `json:"-"`
}

// Module returns the last part of the class name, such as PlainLoginModule.
func (e Entry) Module() string { return e.Class[strings.LastIndexByte(e.Class, '.')+1:] }

// Users returns the passwords of the options user_NAME, by name. It is never nil.
func (e Entry) Users() map[string]string {
	users := map[string]string{}
	for key, password := range e.Options {
		if name, ok := strings.CutPrefix(key, "user_"); ok {
			users[name] = password
		}
	}
	return users
}

// Format prints the class and hides the options.
func (e Entry) Format(f fmt.State, _ rune) { fmt.Fprint(f, e.Class, " (hidden)") }

// ParseEntries parses a value of sasl.jaas.config. It returns at least one entry, or an error.
func ParseEntries(text string) ([]Entry, error) {
	tokens, err := split(text, `"'`)
	if err != nil {
		return nil, err
	}
	p := parser{tokens}
	entries, err := p.entries()
	if err == nil && (len(entries) == 0 || p.rest[0].kind != end) {
		return nil, p.rest[0].fail(`expected a login module; write CLASS required KEY="VALUE";`)
	}
	return entries, err
}

type parser struct{ rest []token }

// take consumes the next token if it has the given kind.
func (p *parser) take(kind byte) (string, bool) {
	t := p.rest[0]
	if t.kind != kind {
		return "", false
	}
	p.rest = p.rest[1:]
	return t.text, true
}

func (p *parser) skip(kind byte) bool {
	_, ok := p.take(kind)
	return ok
}

func (p *parser) entries() ([]Entry, error) {
	all := []Entry{}
	for {
		class, ok := p.take(word)
		if !ok {
			return all, nil
		}
		if flag, _ := p.take(word); !slices.Contains([]string{"required", "requisite", "sufficient", "optional"}, strings.ToLower(flag)) {
			return nil, p.rest[0].fail("the login module has no control flag; write required after its class")
		}
		e := Entry{Class: class, Options: map[string]string{}}
		for !p.skip(';') {
			key, ok := p.take(word)
			if !ok {
				return nil, p.rest[0].fail("JAAS config entry not terminated by semi-colon")
			}
			assigned := p.skip('=')
			if e.Options[key], ok = p.take(word); !ok || !assigned {
				return nil, p.rest[0].fail(`an option has no password or other value; write KEY="VALUE"`)
			}
		}
		all = append(all, e)
	}
}
