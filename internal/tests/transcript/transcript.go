// Package transcript writes down what controllers and brokers do in tests, so that two versions of the code can be
// compared. Only the brokers' seeded test calls it: scripts/same-behavior.py inserts the controller's calls into copies
// of both versions. So it must compile in older commits too, and cannot import package controller.
//
// Each test or subtest is a run with a transcript of its own. Runs may nest, but not overlap. The script sets:
//
//	TRANSCRIPT_SUMS  the file that gets a line for each run that is not empty: its name, hash and number of lines
//	TRANSCRIPT_RUN   the name of a run whose text is wanted
//	TRANSCRIPT_TEXT  the file for that text
//	TRANSCRIPT_MODE  see Mode
package transcript

import (
	"crypto/sha256"
	"fmt"
	"hash"
	"os"
	"reflect"
	"slices"
	"sync"
)

// The controller takes other branches depending on who watches it, so there are four ways to watch.
const (
	Recorded = "recorded" // complete records, and a log at level debug
	Limited  = "limited"  // records of few rows, and a log at level trace
	Bare     = "bare"     // only the ports, and a log at level info
	Tapped   = "tapped"   // as Recorded, and with a Tap, as for an event log
)

// Mode is one of those ways.
var Mode = os.Getenv("TRANSCRIPT_MODE")

type run struct {
	name     string
	hash     hash.Hash
	lines    int
	keepText bool
	text     []byte

	unordered []string // lines that are yet to be sorted and written
}

func (r *run) write(line []byte) {
	r.hash.Write(line)
	r.lines++
	if r.keepText {
		r.text = append(r.text, line...)
	}
}

func (r *run) writeUnordered() {
	slices.Sort(r.unordered)
	for _, line := range r.unordered {
		r.write([]byte(line))
	}
	r.unordered = nil
}

var (
	mu     sync.Mutex
	runs   []*run // the innermost is last
	buffer []byte
)

// Test is the part of testing.T that Begin needs.
type Test interface {
	Name() string
	Cleanup(func())
}

// Begin starts a run that ends with the test. It does nothing if that run has begun, or without TRANSCRIPT_SUMS.
func Begin(t Test) {
	if os.Getenv("TRANSCRIPT_SUMS") == "" {
		return
	}
	mu.Lock()
	defer mu.Unlock()
	if len(runs) > 0 && runs[len(runs)-1].name == t.Name() {
		return
	}
	runs = append(runs, &run{name: t.Name(), hash: sha256.New(), keepText: t.Name() == os.Getenv("TRANSCRIPT_RUN")})
	t.Cleanup(end)
}

func end() {
	mu.Lock()
	defer mu.Unlock()
	r := runs[len(runs)-1]
	runs = runs[:len(runs)-1]
	r.writeUnordered()
	if r.lines == 0 {
		return
	}
	appendTo(os.Getenv("TRANSCRIPT_SUMS"), fmt.Appendf(nil, "%s %x %d\n", r.name, r.hash.Sum(nil)[:16], r.lines))
	if r.keepText {
		appendTo(os.Getenv("TRANSCRIPT_TEXT"), r.text)
	}
}

func appendTo(path string, data []byte) {
	file, err := os.OpenFile(path, os.O_WRONLY|os.O_CREATE|os.O_APPEND, 0o644)
	if err != nil {
		panic(err)
	}
	if _, err := file.Write(data); err != nil {
		panic(err)
	}
	if err := file.Close(); err != nil {
		panic(err)
	}
}

// timerStopped begins the only lines whose order does not count, as long as nothing comes between them. At the end
// of a term, the controller stops its timers in the order of a map.
const timerStopped = "timers.Stop"

// Line adds a line to the innermost run.
func Line(what string, values ...any) {
	mu.Lock()
	defer mu.Unlock()
	if len(runs) == 0 {
		return
	}
	buffer = append(buffer[:0], what...)
	for _, value := range values {
		buffer = append(buffer, ' ')
		buffer = appendValue(buffer, reflect.ValueOf(&value).Elem())
	}
	buffer = append(buffer, '\n')

	r := runs[len(runs)-1]
	if what == timerStopped {
		r.unordered = append(r.unordered, string(buffer))
		return
	}
	r.writeUnordered()
	r.write(buffer)
}
