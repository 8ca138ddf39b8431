package eventlog

import (
	"bytes"
	"fmt"
	"io"
	"os"
	"regexp"
	"strings"

	"github.com/zkcontroller/zkcontroller/internal/base/filelock"
)

// CheckAppend fails if the file at path holds something other than an event log, which events would ruin.
func CheckAppend(path string) error {
	if info, err := os.Stat(path); err != nil || !info.Mode().IsRegular() {
		return nil
	}
	f, err := os.Open(path)
	if err != nil {
		return nil // appending needs no right to read
	}
	defer filelock.Close(f)
	head, _ := io.ReadAll(io.LimitReader(f, headSize))
	switch {
	case bytes.HasPrefix(head, gzipMagic) || bytes.HasPrefix(bytes.TrimPrefix(head, byteOrderMark), beginsSnapshot):
		return fmt.Errorf("%s is a snapshot or a compressed file, which events would ruin; name another file", path)
	case path == "/dev/stdout" || path == "/dev/stderr": // may be redirected to a file with other output
	case !beginsLog(head):
		return fmt.Errorf("%s is not an event log, and events would ruin it; name another file", path)
	}
	return nil
}

const headSize = 4096

// firstLines are the beginnings that the first line of an event log can have, with 0 for each numberOrTime.
var firstLines = []string{
	`{"record":0,"run":"`,
	`{"seq":0,"time":"0","micros":`, // form 1 has no header
	`{"time":"0","event":"IsrChange"`,
	`{"time":"0","event":"IsrProposal"`,
	`{"time":"0","event":"IsrAnnouncement"`,
	`{"time":"0","note":"`,
	`{"gap":0,"run":"`,
	`{"at":"0","imported":true`,
}

var numberOrTime = regexp.MustCompile(`[0-9][0-9TZ:.+-]*`)

// beginsLog reports whether head, at most headSize bytes, is the beginning of an event log. A crash can cut
// a line down to "{", as in any JSON file, so such a line leaves the decision to the next one.
func beginsLog(head []byte) bool {
lines:
	for line := range bytes.Lines(bytes.TrimPrefix(head, byteOrderMark)) {
		shape := numberOrTime.ReplaceAllString(strings.TrimRight(string(line), "\r\n"), "0")
		for _, first := range firstLines {
			if strings.HasPrefix(shape, first) {
				return true
			}
			if strings.HasPrefix(first, shape) {
				continue lines
			}
		}
		return false
	}
	return len(head) < headSize
}
