package principal

import (
	"cmp"
	"encoding/asn1"
	"encoding/hex"
	"fmt"
	"slices"
	"strings"
	"unicode/utf8"

	"golang.org/x/text/encoding/charmap"
)

// rdnNames are the types of a distinguished name that Java writes as words
// (RFC 2253); all others are numbers.
var rdnNames = map[string]string{
	"2.5.4.3": "CN", "2.5.4.6": "C", "2.5.4.7": "L", "2.5.4.8": "ST", "2.5.4.10": "O", "2.5.4.11": "OU", "2.5.4.9": "STREET",
	"0.9.2342.19200300.100.1.25": "DC", "0.9.2342.19200300.100.1.1": "UID",
}

// FormatDN returns a certificate's RawSubject as Java's X500Principal does: ACLs of
// Apache's server hold this text, and it is compared as text. Go's own form has another
// order and other names.
func FormatDN(raw []byte) (string, error) {
	var rdns []asn1.RawValue
	if _, err := asn1.Unmarshal(raw, &rdns); err != nil {
		return "", fmt.Errorf("the subject of a certificate cannot be read: %w", err)
	}
	names := make([]string, len(rdns))
	for i, rdn := range rdns {
		var pairs []string
		for rest := rdn.Bytes; len(rest) > 0; {
			var pair struct {
				Type  asn1.ObjectIdentifier
				Value asn1.RawValue
			}
			var err error
			if rest, err = asn1.Unmarshal(rest, &pair); err != nil {
				return "", fmt.Errorf("the subject of a certificate cannot be read: %w", err)
			}
			pairs = append(pairs, rdnText(pair.Type.String(), pair.Value))
		}
		names[len(rdns)-1-i] = strings.Join(pairs, "+")
	}
	return strings.Join(names, ","), nil
}

func rdnText(oid string, value asn1.RawValue) string {
	name := rdnNames[oid]
	if name == "" || !isText(value) {
		return cmp.Or(name, oid) + "=#" + hex.EncodeToString(value.FullBytes)
	}
	text := string(value.Bytes)
	if !utf8.ValidString(text) { // T61: its usual letters are Latin-1
		text, _ = charmap.ISO8859_1.NewDecoder().String(text)
	}
	first, last := len(text)-len(strings.TrimLeft(text, " ")), len(strings.TrimRight(text, " "))
	var b strings.Builder
	for i, r := range text {
		if strings.ContainsRune(",=+<>#;\"\\", r) || r == ' ' && (i < first || i >= last) {
			b.WriteByte('\\')
		}
		b.WriteRune(r)
	}
	return name + "=" + b.String()
}

func isText(v asn1.RawValue) bool {
	switch v.Tag {
	case asn1.TagUTF8String, asn1.TagPrintableString, asn1.TagIA5String, asn1.TagT61String, asn1.TagGeneralString:
		return v.Class == asn1.ClassUniversal
	}
	return false
}

// rdnWords are the types that Java reads in a distinguished name, in any case.
var rdnWords = strings.Fields("CN C L S ST O OU T IP STREET DC DNQUALIFIER DNQ SURNAME GIVENNAME INITIALS GENERATION EMAIL EMAILADDRESS UID SERIALNUMBER")

// ValidDN reports whether s is acceptable as a distinguished name in an ACL.
func ValidDN(s string) bool {
	if strings.TrimSpace(s) == "" {
		return true
	}
	start, quoted := 0, false
	for i := 0; i <= len(s); i++ {
		switch {
		case i < len(s) && s[i] == '\\':
			if i++; i == len(s) {
				return false // nothing follows the escape
			}
			continue
		case i < len(s) && s[i] == '"':
			quoted = !quoted
			continue
		case i < len(s) && (quoted || !strings.ContainsRune(",;+", rune(s[i]))):
			continue
		}
		if !isRDN(s[start:i]) {
			return false
		}
		start = i + 1
	}
	return !quoted
}

func isRDN(s string) bool {
	name, _, ok := strings.Cut(s, "=")
	if name = strings.ToUpper(strings.TrimSpace(name)); !ok || name == "" {
		return false
	}
	if slices.Contains(rdnWords, name) {
		return true
	}
	number := strings.TrimPrefix(name, "OID.")
	return strings.Trim(number, "0123456789.") == "" && strings.Contains(number, ".")
}
