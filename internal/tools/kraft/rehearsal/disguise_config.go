package rehearsal

import (
	"bytes"
	"encoding/json"
	"fmt"
	"path"
	"regexp"
	"strings"
	"unicode/utf8"

	"github.com/zkcontroller/zkcontroller/internal/base/jsonerr"
	"github.com/zkcontroller/zkcontroller/internal/inspect/zkmeta"
	"github.com/zkcontroller/zkcontroller/internal/tools/kraft/password"
	"github.com/zkcontroller/zkcontroller/zkpaths"
)

var (
	// scalar matches what Java reads as a number or a boolean.
	scalar = regexp.MustCompile(`^\s*([-+]?((\d+\.?\d*|\.\d+)([eE][-+]?\d+)?[dDfF]?|0[xX][[:xdigit:].]+[pP][-+]?\d+[dDfF]?|NaN|Infinity)|(?i:true|false))?\s*$`)
	words  = regexp.MustCompile(`^[\w,* ]*$`)
	// harmless matches the settings, as KEY=VALUE, whose text names no host and no secret.
	harmless = regexp.MustCompile(`^[\w.]*((cleanup\.policy|compression\.type|timestamp\.type|store\.type|client\.auth)=[\w, ]*|` +
		`throttled\.replicas=[\d:,* ]*|message\.format\.version=[\d.]+(-IV\d+)?|security\.protocol\.map=[\w:, ]*)$`)
	plainKey = regexp.MustCompile(`^[\w. -]*$`)

	listenerName = regexp.MustCompile(`[\w-]+://`)
	// publicPart matches the start of a field of a SCRAM credential or an encoded password, as far as it is no secret.
	publicPart = regexp.MustCompile(`^\s*((salt|stored_key|server_key|encryptedPassword|initializationVector)\s*[=:]\s*|` +
		`(iterations|keyLength|passwordLength|authenticationTagLength)\s*[=:]\s*[-+]?\d+\s*$|(cipher|keyFactory)Algorithm:[\w/]+$)`)
)

// configValue returns the value that a key of the configuration at p has in the
// copy. It is as long as the original, unless loopback addresses need more room.
func (d *disguise) configValue(p, key, value string) string {
	var parts []string
	switch {
	case password.IsKey(key):
		return d.passwords.replace(p, value)
	case zkmeta.SecretKey(key) && scalar.MatchString(value):
		return strings.Repeat("0", len(value))
	case zkmeta.SecretKey(key):
		return scrambleFields(value)
	case key == "metric.reporters":
		// The controller would load these classes, and they connect where they like.
	case key == "listeners" || key == "advertised.listeners":
		id, _ := zkpaths.ParseBrokerID(path.Base(p))
		for _, name := range listenerName.FindAllString(value, -1) {
			parts = append(parts, fmt.Sprintf("%s%s:%d", name, loopback, d.ports[id]))
		}
	case key == "max.connections.per.ip.overrides":
		// The controller would resolve these hosts.
		parts = []string{loopback + ":2147483647"}
	case scalar.MatchString(value) || harmless.MatchString(key+"="+value):
		return value
	default:
		return filler(len(value))
	}
	text := strings.Join(parts, ",")
	return text + strings.Repeat(" ", max(0, len(value)-len(text)))
}

// scrambleFields replaces the secret parts of a comma-separated list of fields.
func scrambleFields(value string) string {
	fields := strings.Split(value, ",")
	for i, field := range fields {
		public := publicPart.FindString(field)
		fields[i] = public + scramble(field[len(public):])
	}
	return strings.Join(fields, ",")
}

// scramble returns random text of the same length that is Base64 if and only if text is.
func scramble(text string) string {
	out := []byte(randomText(len(text)))
	for i, c := range []byte(text) {
		switch {
		case c == '=':
			out[i] = c
		case !strings.ContainsRune("ABCDEFGHIJKLMNOPQRSTUVWXYZabcdefghijklmnopqrstuvwxyz0123456789+/", rune(c)):
			out[i] = '!'
		case strings.HasPrefix(text[i+1:], "="):
			out[i] = 'A' // the unused bits are zero
		}
	}
	return string(out)
}

// firstValue returns the start of data up to the end of its first JSON value,
// which is all that Kafka reads. It returns nil if there is no valid one.
func firstValue(data []byte) []byte {
	d := json.NewDecoder(bytes.NewReader(data))
	if d.Decode(new(json.RawMessage)) != nil || !utf8.Valid(data[:d.InputOffset()]) {
		return nil
	}
	return data[:d.InputOffset()]
}

// jsonToken matches a string, with the colon that makes it a key, or a number.
var jsonToken = regexp.MustCompile(`"(?:[^"\\]|\\.)*"(?:\s*:)?|-?\d[\d.eE+-]*`)

// rewriteJSON replaces each string value at any depth, given the key before it,
// and keeps the structure. Whatever is not JSON becomes filler.
func rewriteJSON(data []byte, replace func(key, value string) string) []byte {
	data = jsonerr.TrimMark(data)
	valid, key := firstValue(data), ""
	out := jsonToken.ReplaceAllFunc(valid, func(token []byte) []byte {
		token, isKey := bytes.CutSuffix(token, []byte(":"))
		var text string
		switch {
		case json.Unmarshal(token, &text) == nil:
		case key == "version" || strings.HasSuffix(key, "Timestamp"):
			return token
		default:
			return bytes.Repeat([]byte("1"), len(token))
		}
		if !isKey {
			quoted, _ := json.Marshal(replace(key, text)) // a string cannot fail
			return quoted
		}
		if key = text; !plainKey.MatchString(key) { // such as a whole line "key=value"
			text = randomText(len(key))
		}
		return []byte(`"` + text + `":`)
	})
	return append(out, filler(len(data)-len(valid))...)
}
