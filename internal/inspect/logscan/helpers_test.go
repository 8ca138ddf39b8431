package logscan

import (
	"encoding/binary"
	"fmt"
	"os"
	"path/filepath"
	"testing"
	"time"

	"github.com/zkcontroller/zkcontroller/internal/brokerparts/commitlog"
	_ "github.com/zkcontroller/zkcontroller/internal/tests/fixedseed"
)

// failer is a test or a property.
type failer interface {
	Helper()
	Fatal(...any)
}

func must(t failer, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}

// files maps paths in a log directory to their contents.
type files map[string]string

// write makes dir a log directory of broker 1 with these files.
func (f files) write(t failer, dir string) string {
	t.Helper()
	must(t, os.MkdirAll(dir, 0o755))
	must(t, os.WriteFile(filepath.Join(dir, "meta.properties"), []byte("version=0\nbroker.id=1\ncluster.id=c\n"), 0o644))
	for name, content := range f {
		path := filepath.Join(dir, name)
		must(t, os.MkdirAll(filepath.Dir(path), 0o755))
		must(t, os.WriteFile(path, []byte(content), 0o644))
	}
	return dir
}

// file names a file of partition t-0.
func file(base int64, suffix string) string { return fmt.Sprintf("t-0/%020d.%s", base, suffix) }

// checkpoint is a checkpoint file with an offset for t-0.
func checkpoint(offset int64) string { return fmt.Sprintf("0\n1\nt 0 %d\n", offset) }

var noon = time.Date(2026, 1, 1, 12, 0, 0, 0, time.UTC)

// batch encodes one record, whose time is 1000 more than its offset.
func batch(offset int64, epoch int32, value string) string {
	spec := commitlog.NoProducerSpec()
	spec.BaseOffset, spec.LeaderEpoch = offset, epoch
	b, _ := spec.Encode(commitlog.Record{Timestamp: 1000 + offset, Value: []byte(value)}) // only a codec can fail
	return string(b)
}

func identify(batch string) Batch {
	return Batch{commitlog.Batch(batch).LastOffset(), binary.BigEndian.Uint32([]byte(batch[checksumAt:]))}
}

// only scans a log directory with one replica.
func only(t *testing.T, dir string, o Options) Replica {
	t.Helper()
	s, err := Read(t.Context(), []string{dir}, o)
	must(t, err)
	if len(s.Replicas) != 1 {
		t.Fatalf("replicas: %+v", s.Replicas)
	}
	return s.Replicas[0]
}
