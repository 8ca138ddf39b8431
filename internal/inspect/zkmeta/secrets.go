package zkmeta

import (
	"bytes"
	"encoding/json"
	"regexp"
	"slices"
	"strings"
	"unicode/utf8"

	"github.com/zkcontroller/zkcontroller/internal/base/jsonerr"
	"github.com/zkcontroller/zkcontroller/internal/rules/configkeys"
	"github.com/zkcontroller/zkcontroller/zkpaths"
)

var secretSuffixes = []string{
	"password", "secret", "jaas.config", "keystore.key", "secret.key", "master.key", "scram-sha-256", "scram-sha-512",
	"passwd", "keystore.certificate.chain", "truststore.certificates",
	// Keys of plugins, such as tiered storage and metrics reporters.
	"access.key", "account.key", "api.key", "private.key", "passphrase", "token", "credentials", "credentials.json", "user.info", "connection.string",
}

// urlPassword matches scheme://user:password@. People do not always escape a password, so
// a URL with a port and a later @ matches too. In JSON, a slash may be escaped.
var urlPassword = regexp.MustCompile(`:\\*/\\*/[^\s/:]*:\S*@`)

// otherText is what Redact reports for a secret that is not the value of a key.
const otherText = "(other text)"

// WholePayload is what Redact reports in place of keys if it kept nothing of a payload.
const WholePayload = "*"

// Placeholder is what Redact returns for a damaged configuration that may have secrets.
const Placeholder = "(left out)"

// SecretPath reports whether the payload at path must never be shown (docs/formats.md#secrets).
func SecretPath(path string) bool {
	return strings.HasPrefix(path, zkpaths.ConfigUsers+"/") || strings.HasPrefix(path, "/delegation_token/") || strings.HasPrefix(path, zkpaths.ACLs)
}

// SecretKey reports whether the value of a configuration key must never be shown.
func SecretKey(key string) bool {
	key = strings.ToLower(strings.TrimSpace(key))
	return slices.ContainsFunc(secretSuffixes, func(suffix string) bool { return strings.HasSuffix(key, suffix) })
}

// SecretBrokerKey is SecretKey for the configuration of a broker. Like Kafka, it takes every unknown key for a secret,
// because plugins name their keys as they like.
func SecretBrokerKey(key string) bool { return SecretKey(key) || configkeys.Secret(key) }

// Redact returns a payload without its secrets, and the sorted keys whose values
// it left out. It does not modify data. The payload of a SecretPath becomes null.
// A configuration can be decoded afterwards if and only if it could be before.
func Redact(path string, data []byte) (clean []byte, leftOut []string) {
	text := jsonerr.TrimMark(data)
	mark := data[:len(data)-len(text)]
	switch {
	case len(data) == 0:
		return data, nil
	case SecretPath(path):
		return nil, []string{WholePayload}
	case isBrokerConfig(path): // any key may have a secret
	case !isConfig(path, text) || !mayHaveSecret(text):
		return data, nil
	}
	d := json.NewDecoder(bytes.NewReader(text))
	if !utf8.Valid(text) || d.Decode(new(json.RawMessage)) != nil {
		return []byte(Placeholder), []string{WholePayload}
	}
	if end := d.InputOffset(); len(bytes.TrimSpace(text[end:])) > 0 { // Kafka ignores the rest
		text, leftOut = text[:end], []string{otherText}
	}
	// In a payload of another shape, the keys do not tell which values are secret.
	config, _ := zkpaths.DecodeConfig(path, text)
	misshapen := len(config) == 0 && !strings.HasPrefix(path, zkpaths.ConfigChanges+"/")
	if misshapen && HasUnquoted(text) && !mayHaveSecret(text) { // its keys do tell, and whoever repairs it must see the values
		misshapen = false
	}
	clean, keys := blankSecrets(text, misshapen, isBrokerConfig(path) && !misshapen)
	leftOut = append(leftOut, keys...)
	slices.Sort(leftOut)
	return slices.Concat(mark, clean), slices.Compact(leftOut)
}

// isConfig also recognizes a configuration that was copied elsewhere, or is read with a wrong chroot.
func isConfig(path string, data []byte) bool {
	return strings.HasPrefix(path, zkpaths.Config+"/") || bytes.HasPrefix(data, []byte(`{"version":1,"config":`)) ||
		bytes.HasPrefix(data, []byte(`"{\"`)) || // encoded twice
		strings.Contains(path, zkpaths.ConfigUsers+"/")
}

// isBrokerConfig also recognizes one that is read with a wrong chroot.
func isBrokerConfig(path string) bool { return strings.Contains(path, zkpaths.ConfigBrokers+"/") }

func mayHaveSecret(data []byte) bool {
	text := strings.ToLower(strings.ReplaceAll(string(data), "\x00", "")) // UTF-16 has zeros between the letters
	return strings.Contains(text, `\u`) || hasURLPassword(text) ||
		slices.ContainsFunc(secretSuffixes, func(suffix string) bool { return strings.Contains(text, suffix) })
}

func hasURLPassword(text string) bool {
	return strings.Contains(text, "@") && urlPassword.MatchString(text)
}

// assignsSecret reports whether text has a part such as "password=", as JAAS
// entries, URLs and the values that Kafka has encrypted do, or a URL with a password.
func assignsSecret(text string) bool {
	if hasURLPassword(text) {
		return true
	}
	for {
		i := strings.IndexAny(text, "=:")
		if i < 0 {
			return false
		}
		name := strings.TrimRight(text[:i], `\"' `)
		listener := text[i] == ':' && len(name) == i && !strings.HasSuffix(name, "encryptedPassword") // as in TOKEN://host
		if SecretKey(name) && !listener {
			return true
		}
		text = text[i+1:]
	}
}

// blankSecrets replaces the secrets at any depth of valid JSON: strings with "",
// other values with 0. With all, every string or number but the version is one.
// With ofBroker, so is the value of every unknown key.
func blankSecrets(data []byte, all, ofBroker bool) (clean []byte, keys []string) {
	d, copied, key := json.NewDecoder(bytes.NewReader(data)), 0, otherText
	d.UseNumber()
	depth := 0
	// blank replaces what d has read since the offset from.
	blank := func(from int64) {
		end := int(d.InputOffset())
		value, with := bytes.TrimLeft(data[from:end], ",: \t\r\n"), "0"
		if value[0] == '"' {
			with = `""`
		}
		clean = append(append(clean, data[copied:end-len(value)]...), with...)
		copied, keys = end, append(keys, key)
	}
	for {
		start := d.InputOffset()
		token, err := d.Token()
		if err != nil {
			return append(clean, data[copied:]...), keys
		}
		switch token {
		case json.Delim('{'):
			depth++
		case json.Delim('}'):
			depth--
		}
		text, isText := token.(string)
		_, isNumber := token.(json.Number)
		end := d.InputOffset()
		if isKey := bytes.HasPrefix(bytes.TrimLeft(data[end:], " \t\r\n"), []byte(":")); !isKey {
			if assignsSecret(text) || all && (isText || isNumber) && key != "version" {
				blank(start)
			}
			continue
		}
		if key = text; assignsSecret(text) {
			key = otherText
			blank(start)
		}
		isEnvelope := depth == 1 && slices.Contains([]string{"version", "config"}, text)
		isSecret := SecretKey
		if ofBroker && !isEnvelope {
			isSecret = SecretBrokerKey
		}
		if isSecret(text) && d.Decode(new(json.RawMessage)) == nil {
			blank(end)
		}
	}
}
