package spelling

import (
	"fmt"
	"regexp"
	"slices"
	"strings"
)

// NoKey stands for a name that may be a secret.
const NoKey = "(a name that may be a password)"

var keyName = regexp.MustCompile(`^([A-Za-z]+|[A-Za-z0-9]+(\.[\w-]+)+)$`)

// MayBeSecret reports whether an unknown key looks like a password or a line of base64
// that has slipped off the line of its own key.
func MayBeSecret(name, value string) bool {
	return StandsAlone(value) || !keyName.MatchString(name)
}

// StandsAlone reports whether a key with this value may be all that its line has.
// The padding of base64 reads as a separator and a value.
func StandsAlone(value string) bool { return value == "" || value[0] == '=' }

// List joins the words for the first names, and counts the others. A file that is
// given by mistake may have thousands of unknown keys, of any length.
func List(names []string, separator string, word func(name string) string) string {
	const maxNames, maxLength = 50, 160
	var words []string
	for _, name := range names[:min(len(names), maxNames)] {
		words = append(words, fmt.Sprintf("%.*s", maxLength, word(name)))
	}
	if len(names) > maxNames {
		words = append(words, fmt.Sprintf("and %d more", len(names)-maxNames))
	}
	return strings.Join(slices.Compact(words), separator)
}
