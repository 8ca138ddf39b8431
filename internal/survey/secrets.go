package survey

import (
	"bytes"
	"encoding/json"
	"slices"
	"strings"

	"github.com/zkcontroller/zkcontroller/zkpaths"
)

var secretSuffixes = []string{"password", "secret", "jaas.config", "keystore.key", "secret.key", "master.key"}

// WholePayload is what Redact reports in place of keys if it kept nothing of a payload.
const WholePayload = "*"

// SecretPath reports whether the payload at path must never be shown (spec/operator.md §2.2).
func SecretPath(path string) bool {
	return strings.HasPrefix(path, zkpaths.ConfigUsers+"/") || strings.HasPrefix(path, "/delegation_token/") || strings.HasPrefix(path, zkpaths.ACLs)
}

// SecretKey reports whether the value of a configuration key must never be shown.
func SecretKey(key string) bool {
	key = strings.ToLower(strings.TrimSpace(key))
	return slices.ContainsFunc(secretSuffixes, func(suffix string) bool { return strings.HasSuffix(key, suffix) })
}

// Redact returns a payload without its secrets, and the sorted keys whose values
// it left out. It keeps all other bytes and does not modify data. The payload of
// a SecretPath becomes null. A configuration that cannot be decoded stays so.
func Redact(path string, data []byte) (clean []byte, leftOut []string) {
	switch {
	case len(data) == 0:
		return data, nil
	case SecretPath(path):
		return nil, []string{WholePayload}
	case !strings.HasPrefix(path, zkpaths.Config+"/") || !mayHaveSecret(data):
		return data, nil
	case !json.Valid(data):
		return []byte("(left out)"), []string{WholePayload}
	}
	clean, leftOut = blankSecrets(data)
	slices.Sort(leftOut)
	return clean, slices.Compact(leftOut)
}

func mayHaveSecret(data []byte) bool {
	text := strings.ToLower(string(data))
	return strings.Contains(text, `\u`) || slices.ContainsFunc(secretSuffixes, func(suffix string) bool { return strings.Contains(text, suffix) })
}

// blankSecrets replaces the values of secret keys at any depth of valid JSON:
// strings with "", all others with 0.
func blankSecrets(data []byte) (clean []byte, keys []string) {
	d, copied := json.NewDecoder(bytes.NewReader(data)), 0
	d.UseNumber()
	for {
		token, err := d.Token()
		if err != nil {
			return append(clean, data[copied:]...), keys
		}
		key, _ := token.(string)
		isKey := bytes.HasPrefix(bytes.TrimLeft(data[d.InputOffset():], " \t\r\n"), []byte(":"))
		var value json.RawMessage
		if !isKey || !SecretKey(key) || d.Decode(&value) != nil {
			continue
		}
		blank, end := "0", int(d.InputOffset())
		if value[0] == '"' {
			blank = `""`
		}
		clean = append(append(clean, data[copied:end-len(value)]...), blank...)
		copied, keys = end, append(keys, key)
	}
}
