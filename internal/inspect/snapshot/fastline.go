package snapshot

import (
	"bytes"
	"strconv"

	"github.com/zkcontroller/zkcontroller/internal/inspect/zkmeta"
)

// decodeCommonLine decodes the kind of line that nearly all of a file consists of:
// a persistent node with a JSON payload, as encodeLine writes it. Unlike
// decodeLine it scans the payload only once. It reports false for any other line.
func decodeCommonLine(text []byte) (z zkmeta.Znode, ok bool) {
	text, ok = bytes.CutPrefix(text, []byte(`{"path":"`))
	path, text, _ := bytes.Cut(text, []byte(`"`))
	for _, c := range path {
		ok = ok && c != '\\' && c <= '~'
	}
	// number consumes a field if it comes next.
	number := func(prefix, suffix string, base, bits int, absent int64) int64 {
		rest, found := bytes.CutPrefix(text, []byte(prefix))
		end := bytes.IndexByte(rest, ',')
		if !found || end < 0 {
			return absent
		}
		digits, found := bytes.CutSuffix(rest[:end], []byte(suffix))
		n, err := strconv.ParseUint(string(digits), base, bits)
		text, ok = rest[end:], ok && found && err == nil && digits[0] != '0'
		return int64(n)
	}
	z.Stat.Czxid = number(`,"czxid":"0x`, `"`, 16, 64, 0)
	z.Stat.Mzxid = number(`,"mzxid":"0x`, `"`, 16, 64, z.Stat.Czxid)
	z.Stat.Version = int32(number(`,"version":`, "", 10, 31, 0))
	z.Stat.Mtime = number(`,"mtime":`, "", 10, 63, 0)
	text, hasJSON := bytes.CutPrefix(text, []byte(`,"json":`))
	text, closed := bytes.CutSuffix(text, []byte("}"))
	if !ok || !hasJSON || !closed || !canInline(text) {
		return zkmeta.Znode{}, false
	}
	z.Path, z.Data = string(path), bytes.Clone(text)
	return z, checkPath(z.Path) == nil
}
