package propfile

import (
	"bytes"
	"encoding/binary"
	"strings"
	"unicode/utf16"
	"unicode/utf8"

	"github.com/magiconair/properties"
)

// Parse returns the keys and values of a file as they are written.
func Parse(data []byte) (map[string]string, error) {
	data, encoding := decodeMarked(data)
	loader := properties.Loader{Encoding: encoding, DisableExpansion: true} // Java expands nothing
	p, err := loader.LoadBytes(normalize(data))
	if err != nil {
		return nil, err
	}
	p.Delete(emptyKey)
	return p.Map(), nil
}

// ParseUTF8 is like Parse, but reads valid UTF-8 as such even without a byte order mark.
func ParseUTF8(data []byte) (map[string]string, error) {
	if text := Text(data); utf8.Valid(text) {
		data = append([]byte("\uFEFF"), text...)
	}
	return Parse(data)
}

// emptyKey stands in for the missing key of a line such as "=======".
const emptyKey = "\x00"

// normalize rewrites what Java accepts and the library does not: a backslash before
// CRLF or the end of the file, and a line without a key.
func normalize(data []byte) []byte {
	var out []byte
	continued := false
	for line := range strings.SplitSeq(strings.NewReplacer("\r\n", "\n", "\r", "\n").Replace(string(data)), "\n") {
		start := strings.TrimLeft(line, " \t\f")
		if !continued && strings.IndexAny(start, "=:") == 0 {
			out = append(out, emptyKey...)
		}
		comment := !continued && strings.IndexAny(start, "#!") == 0
		continued = !comment && (len(line)-len(strings.TrimRight(line, `\`)))%2 == 1
		out = append(append(out, line...), '\n')
	}
	return out
}

// Text returns data as UTF-8 without a byte order mark if it has one, else unchanged.
func Text(data []byte) []byte {
	text, _ := decodeMarked(data)
	return text
}

// decodeMarked converts text that has a byte order mark to UTF-8 without one. Other
// text is unchanged: as a properties file it is Latin-1, as Kafka reads it.
func decodeMarked(data []byte) ([]byte, properties.Encoding) {
	if rest, ok := bytes.CutPrefix(data, []byte("\uFEFF")); ok {
		return rest, properties.UTF8
	}
	for _, order := range []binary.ByteOrder{binary.LittleEndian, binary.BigEndian} {
		if len(data) < 2 || order.Uint16(data) != 0xFEFF {
			continue
		}
		var units []uint16
		for rest := data[2:]; len(rest) >= 2; rest = rest[2:] {
			units = append(units, order.Uint16(rest))
		}
		return []byte(string(utf16.Decode(units))), properties.UTF8
	}
	return data, properties.ISO_8859_1
}
