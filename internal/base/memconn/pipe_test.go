package memconn

import (
	"bytes"
	"errors"
	"io"
	"os"
	"testing"
	"testing/synctest"
	"time"

	"pgregory.net/rapid"

	_ "github.com/zkcontroller/zkcontroller/internal/tests/fixedseed"
)

const pipeBuffer = 256 << 10

// TestPipeCarriesBytes: whatever the pieces, what goes in comes out, in order.
func TestPipeCarriesBytes(t *testing.T) {
	rapid.Check(t, func(r *rapid.T) {
		a, b := Pipe(Options{Buffer: pipeBuffer})
		size := rapid.IntRange(0, 3*pipeBuffer).Draw(r, "size")
		want := make([]byte, size)
		for i := range want {
			want[i] = byte(i * 7)
		}
		in, out := rapid.IntRange(1, pipeBuffer).Draw(r, "in"), rapid.IntRange(1, pipeBuffer).Draw(r, "out")
		go func() {
			for p := want; len(p) > 0; {
				n := min(in, len(p))
				a.Write(p[:n])
				p = p[n:]
			}
			a.Close()
		}()
		var got []byte
		buf := make([]byte, out)
		for {
			n, err := b.Read(buf)
			got = append(got, buf[:n]...)
			if err == io.EOF {
				break
			}
			if err != nil {
				r.Fatal(err)
			}
		}
		if !bytes.Equal(got, want) {
			r.Fatalf("%d bytes came, %d were sent", len(got), len(want))
		}
	})
}

func TestPipeDeadlinesAndCloses(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		a, b := Pipe(Options{Buffer: pipeBuffer})
		start := time.Now()
		a.SetReadDeadline(start.Add(time.Minute))
		if _, err := a.Read(make([]byte, 1)); !errors.Is(err, os.ErrDeadlineExceeded) || time.Since(start) != time.Minute {
			t.Errorf("read: %v after %v", err, time.Since(start))
		}
		a.SetDeadline(time.Now().Add(time.Minute))
		if n, err := a.Write(make([]byte, pipeBuffer+1)); !errors.Is(err, os.ErrDeadlineExceeded) || n != pipeBuffer {
			t.Errorf("write into a full pipe: %d, %v", n, err)
		}
		a.SetDeadline(time.Time{})
		if _, err := io.ReadFull(b, make([]byte, pipeBuffer)); err != nil {
			t.Error(err)
		}
		a.SetReadDeadline(time.Now().Add(-time.Second))
		if _, err := a.Read(make([]byte, 1)); !errors.Is(err, os.ErrDeadlineExceeded) {
			t.Errorf("a deadline that has passed: %v", err)
		}
		a.SetReadDeadline(time.Time{})
		go func() {
			time.Sleep(time.Second)
			b.Write([]byte("x"))
			b.Close()
		}()
		got, err := io.ReadAll(a)
		if err != nil || string(got) != "x" {
			t.Errorf("%q, %v", got, err)
		}
		if _, err := a.Write([]byte("y")); !errors.Is(err, io.ErrClosedPipe) {
			t.Errorf("write to a closed pipe: %v", err)
		}
		a.Close()
		if _, err := a.Read(nil); err == nil {
			t.Error("read from one's own closed end")
		}
	})
}

func TestPipeThatTakesWritesAfterPeerClose(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		a, b := Pipe(Options{Buffer: pipeBuffer, WriteAfterPeerClose: true})
		a.SetDeadline(time.Now().Add(time.Hour))
		if n, err := a.Write(make([]byte, pipeBuffer+1)); n != pipeBuffer || !errors.Is(err, os.ErrDeadlineExceeded) {
			t.Errorf("wrote %d bytes without a reader: %v", n, err)
		}
		time.AfterFunc(time.Hour, func() { a.SetReadDeadline(time.Now()) })
		a.SetDeadline(time.Time{})
		if _, err := a.Read(make([]byte, 1)); !errors.Is(err, os.ErrDeadlineExceeded) {
			t.Errorf("an interrupted read: %v", err)
		}
		go func() { a.Write(make([]byte, 3*pipeBuffer)); a.Close() }()
		if got, err := io.ReadAll(b); len(got) != 4*pipeBuffer || err != nil {
			t.Errorf("read %d bytes: %v", len(got), err)
		}
		if n, err := b.Write([]byte("x")); n != 1 || err != nil {
			t.Errorf("a short write to a closed peer: %d, %v", n, err)
		}
		if _, err := b.Write(make([]byte, pipeBuffer+1)); !errors.Is(err, io.ErrClosedPipe) {
			t.Errorf("a long write to a closed peer: %v", err)
		}
	})
}
