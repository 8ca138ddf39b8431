package propfile

import (
	"bytes"
	"encoding/binary"
	"unicode/utf16"

	"github.com/magiconair/properties"
)

// Parse returns the keys and values of a file as they are written.
func Parse(data []byte) (map[string]string, error) {
	data, encoding := decodeMarked(data)
	// Java expands nothing in these files. It continues a line after a backslash
	// and CRLF, which the library does only for LF.
	loader := properties.Loader{Encoding: encoding, DisableExpansion: true}
	p, err := loader.LoadBytes(bytes.ReplaceAll(data, []byte("\r\n"), []byte("\n")))
	if err != nil {
		return nil, err
	}
	return p.Map(), nil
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
