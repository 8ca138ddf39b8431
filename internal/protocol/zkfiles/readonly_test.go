package zkfiles

import (
	"os"
	"path/filepath"
	"slices"
	"testing"

	"github.com/zkcontroller/zkcontroller/internal/protocol/zkwire"
)

// txnFunc is a Recovery that ignores the snapshot.
type txnFunc func(zxid int64)

func (txnFunc) Reset()               {}
func (txnFunc) Session(int64, int32) {}
func (txnFunc) Node(Node) error      { return nil }
func (f txnFunc) Txn(t *zkwire.Txn) error {
	f(t.Zxid)
	return nil
}

func TestReadInPlace(t *testing.T) {
	check := func(err error) {
		t.Helper()
		if err != nil {
			t.Fatal(err)
		}
	}
	o := ReadOptions{Path: t.TempDir(), LogDir: t.TempDir()}
	s, err := Open(Options{DataDir: o.Path, LogDir: o.LogDir})
	check(err)
	defer s.Close()
	write := func(zxids ...int64) {
		for _, zxid := range zxids {
			s.Append(&zkwire.Txn{Zxid: zxid, Record: &zkwire.TxnSetData{Path: "/"}})
		}
		_, err := s.Sync()
		check(err)
	}
	for _, zxid := range []int64{0, 2} {
		w, err := s.BeginSnapshot(zxid)
		check(err)
		check(w.Node(Node{Path: "/"}))
		check(w.Commit())
		write(zxid+1, zxid+2)
	}
	expect := func(want ...int64) {
		t.Helper()
		var got []int64
		if _, err := Read(o, txnFunc(func(zxid int64) { got = append(got, zxid) })); err != nil || !slices.Equal(got, want) {
			t.Errorf("got %v, %v; want %v", got, err, want)
		}
	}
	expect(3, 4)

	// Entries that arrive during the read are not damage.
	_, err = Read(o, txnFunc(func(zxid int64) {
		if zxid == 4 {
			write(5, 6)
		}
	}))
	check(err)
	check(s.Close())
	o.Oldest = true
	expect(1, 2, 3, 4, 5, 6)

	last := filepath.Join(o.LogDir, versionFolder, "log.3")
	for _, size := range []int64{headerSize + 20, 3} {
		check(os.Truncate(last, size))
		expect(1, 2)
		if info, err := os.Stat(last); err != nil || info.Size() != size {
			t.Errorf("a log torn after %d bytes was changed: %v", size, err)
		}
	}
}
