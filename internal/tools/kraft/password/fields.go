package password

import (
	"encoding/base64"
	"strings"
)

// SplitPairs parses a comma-separated list, and reports whether each item has the separator.
func SplitPairs(text, separator string) (map[string]string, bool) {
	pairs := map[string]string{}
	for item := range strings.SplitSeq(text, ",") {
		name, value, ok := strings.Cut(item, separator)
		if !ok {
			return nil, false
		}
		pairs[name] = value
	}
	return pairs, true
}

// DecodeBase64 follows Java's decoder, which needs no padding and allows no line breaks.
func DecodeBase64(text string) ([]byte, bool) {
	data, err := base64.StdEncoding.DecodeString(text)
	if err != nil {
		data, err = base64.RawStdEncoding.DecodeString(text)
	}
	return data, err == nil && !strings.ContainsAny(text, "\r\n")
}
