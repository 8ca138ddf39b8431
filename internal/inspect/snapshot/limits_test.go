package snapshot_test

import (
	"encoding/binary"
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/zkcontroller/zkcontroller/internal/inspect/snapshot"
	"github.com/zkcontroller/zkcontroller/internal/tests/memorycap"
)

func TestOversizedFilesAreRefused(t *testing.T) {
	memorycap.Run(t, 768<<20, func() {
		// The members of a gzip file are read as one stream.
		mebibyte := compressed(strings.Repeat("A", 1<<20))
		endless := strings.Repeat(mebibyte, 4096)
		const header = `{"snapshot":1}` + "\n"
		var manyLines, deepPaths strings.Builder
		for i := range 4096 {
			fmt.Fprintf(&deepPaths, "{\"path\":\"/%d%s\"}\n", i, strings.Repeat("/a", 900))
		}
		for i := range 128 {
			manyLines.WriteString(compressed(fmt.Sprintf(`{"path":"/%d","text":"`, i)) + endless[:16*len(mebibyte)] + compressed("\"}\n"))
		}
		for _, c := range []struct{ content, want string }{
			{compressed(`{"/a":{"content":"`) + endless, "more than 32 MiB"},
			{compressed(`[{"h":{"path":"/a","data":"`) + endless, "more than 32 MiB"},
			{compressed(header+`{"path":"/a","text":"`) + endless, ":2: a znode takes more than 32 MiB"},
			{compressed(header) + manyLines.String(), "200 times its size"},
			{header + deepPaths.String(), "parents"},
			{strings.Repeat(`[{"t":`, 5000), "nested"},
		} {
			if _, _, err := snapshot.Open(file(t, c.content)); err == nil || !strings.Contains(err.Error(), c.want) {
				t.Errorf("got %v, want %s", err, c.want)
			}
		}

		// In ZooKeeper's own format: no sessions, no ACLs, and a root with 256 MiB of data.
		dir, start := t.TempDir(), "ZKSN\x00\x00\x00\x02"+strings.Repeat("\xff", 8)+strings.Repeat("\x00", 12)
		start = string(binary.BigEndian.AppendUint32([]byte(start), 256<<20))
		check(t, os.WriteFile(filepath.Join(dir, "snapshot.1.gz"), []byte(compressed(start)+endless), 0o600))
		if _, err := snapshot.OpenLogs(dir); err == nil || !strings.Contains(err.Error(), "200 times its size") {
			t.Errorf("a data directory: %v", err)
		}
	})
}
