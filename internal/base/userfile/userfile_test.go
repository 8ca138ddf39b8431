package userfile

import (
	"bytes"
	"errors"
	"io"
	"io/fs"
	"os"
	"path/filepath"
	"runtime"
	"testing"
	"testing/iotest"
)

func TestLimitIsExact(t *testing.T) {
	path := filepath.Join(t.TempDir(), "file")
	text := bytes.Repeat([]byte("0123456"), int(Settings)/7+1)
	for _, size := range []Kind{0, 1, 4 << 10, Settings - 1, Settings, Settings + 1} {
		want := text[:size]
		if err := os.WriteFile(path, want, 0o600); err != nil {
			t.Fatal(err)
		}
		for name, read := range map[string]func() ([]byte, error){
			"file":   func() ([]byte, error) { return Read(path, Settings) },
			"stream": func() ([]byte, error) { return ReadAll(iotest.HalfReader(bytes.NewReader(want)), path, Settings) },
		} {
			got, err := read()
			if size > Settings && !errors.As(err, new(*TooLargeError)) || size <= Settings && (err != nil || !bytes.Equal(got, want)) {
				t.Errorf("%s of %d bytes: got %d, %v", name, size, len(got), err)
			}
		}
	}
}

func TestErrorsAreKept(t *testing.T) {
	if _, err := Read(filepath.Join(t.TempDir(), "gone"), Plan); !errors.Is(err, fs.ErrNotExist) {
		t.Errorf("a missing file: %v", err)
	}
	if _, err := Read(t.TempDir(), Plan); !errors.As(err, new(*fs.PathError)) {
		t.Errorf("a directory: %v", err)
	}
	if _, err := ReadAll(iotest.ErrReader(io.ErrUnexpectedEOF), "pipe", Plan); !errors.Is(err, io.ErrUnexpectedEOF) {
		t.Errorf("a broken stream: %v", err)
	}
}

func TestLongStreamIsRefusedWithoutACopy(t *testing.T) {
	stream := bytes.NewReader(make([]byte, 2*Store))
	var before, after runtime.MemStats
	runtime.ReadMemStats(&before)
	_, err := ReadAll(stream, "pipe", Store)
	runtime.ReadMemStats(&after)
	if !errors.As(err, new(*TooLargeError)) {
		t.Fatalf("got %v", err)
	}
	if allocated := Kind(after.TotalAlloc - before.TotalAlloc); allocated > Store*3/2 {
		t.Errorf("allocated %d MiB for a limit of %d MiB", allocated>>20, Store>>20)
	}
}
