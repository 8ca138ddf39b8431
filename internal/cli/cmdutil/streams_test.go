package cmdutil

import (
	"encoding/json"
	"fmt"
	"io"
	"strings"
	"testing"
	"testing/synctest"
	"time"
)

// pacedReader stands for the reader of a pipe. It takes nothing until open is closed.
type pacedReader struct {
	open  chan struct{}
	pause time.Duration
	lines []string
}

func (r *pacedReader) Write(p []byte) (int, error) {
	<-r.open
	time.Sleep(r.pause)
	r.lines = append(r.lines, string(p))
	return len(p), nil
}

func TestUnreadOutputIsDroppedAndCounted(t *testing.T) {
	for _, first := range []string{"{", "t"} {
		synctest.Test(t, func(t *testing.T) {
			r := &pacedReader{open: make(chan struct{})}
			s := Streams{Out: &lossyWriter{to: r}, Err: io.Discard}
			const kept = 4
			line, began := first+strings.Repeat("x", queueLimit/kept-2)+"\n", time.Now()
			last := strings.Replace(line, "x", "y", 1)
			for range kept + 7 { // the first is not queued, but being written
				fmt.Fprint(s.Out, line)
			}
			fmt.Fprint(s.Out, last)
			s.Flush()
			if waited := time.Since(began); waited != writePatience+flushPatience {
				t.Errorf("waited %v on the fake clock", waited)
			}
			close(r.open)
			time.Sleep(time.Second) // until the writer has patience again
			fmt.Fprint(s.Out, "later\n")
			if len(r.lines) != kept+2 || r.lines[kept] != last || r.lines[kept+1] != "later\n" {
				t.Fatalf("%d lines", len(r.lines))
			}
			if note, rest, _ := strings.Cut(r.lines[1], "\n"); !strings.Contains(note, "7 lines dropped") || rest != line || json.Valid([]byte(note)) != (first == "{") {
				t.Error(note)
			}
		})
	}
}

func TestSlowReaderLosesNothingAtExit(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		r := &pacedReader{open: make(chan struct{}), pause: 2 * writePatience}
		close(r.open)
		s := Streams{Out: io.Discard, Err: &lossyWriter{to: r}}
		for i := range 10 {
			fmt.Fprint(s.Err, i)
		}
		s.Flush()
		if got := strings.Join(r.lines, ""); got != "0123456789" {
			t.Error(got)
		}
	})
}

func TestSlowReaderGetsTheLastLine(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		r := &pacedReader{open: make(chan struct{}), pause: 2 * writePatience}
		close(r.open)
		s := Streams{Out: io.Discard, Err: &lossyWriter{to: r}}
		for range 2 * flushLimit / r.pause {
			fmt.Fprintln(s.Err, "warning")
		}
		fmt.Fprintln(s.Err, "fatal")
		s.Flush()
		if got := strings.Join(r.lines, ""); !strings.HasSuffix(got, " dropped because the output was not read\nfatal\n") {
			t.Error(got)
		}
	})
}

// The clock is a fake one.
func TestSteadySlowReaderDoesNotSetThePace(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		r := &pacedReader{open: make(chan struct{}), pause: 3 * time.Millisecond}
		close(r.open)
		w := &lossyWriter{to: r}
		const burst = 1000
		for range 2 {
			r.lines = nil
			began := time.Now()
			fmt.Fprintln(w, "alone")
			if len(r.lines) != 1 {
				t.Error("the line was not waited for, so a crash would lose it")
			}
			for range burst {
				fmt.Fprintln(w, "elected leader")
			}
			if waited := time.Since(began); waited != writePatience {
				t.Errorf("the writer waited %v", waited)
			}
			<-Drained(w)
			if len(r.lines) != 1+burst {
				t.Errorf("%d lines arrived", len(r.lines))
			}
		}
	})
}
