package kraftprocess

import (
	"bytes"
	"io"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"sync"
	"time"
)

// Limits of what is kept in memory. The log file has everything.
const (
	maxEntries = 1000
	maxLine    = 4096
)

var (
	entryStart = regexp.MustCompile(`^\[\d{4}-[^]]+\] ([A-Z]+) (\S+): (?:\[\w+ (?:id|nodeId)=\d+\] )?(.*)`)
	transition = regexp.MustCompile(`^\d+ transitioning from \w+ to (\w+) state`)
	exception  = regexp.MustCompile(`^(?:[a-z]\w*\.)+[A-Z][\w$]*(?::|$)`)
	collection = regexp.MustCompile(`^\[gc *\] .* \d+M->(\d+)M\(`)
)

// output copies what a child prints to a file and derives a Status from it.
type output struct {
	file io.Writer

	mu       sync.Mutex
	status   Status
	changed  chan struct{} // closed and replaced by each Write
	partial  []byte        // a line without its end
	inTrace  bool          // the last entry's exception has been read
	newTrace bool          // and differs from that of its previous occurrence
	heapPeak int64
	diskFull bool
}

func newOutput(file io.Writer) *output {
	o := &output{file: file, changed: make(chan struct{})}
	o.enter(Uninitialized)
	return o
}

// Write never fails: the child must be followed even if the disk is full.
func (o *output) Write(p []byte) (int, error) {
	_, err := o.file.Write(p)
	o.mu.Lock()
	defer o.mu.Unlock()
	o.diskFull = o.diskFull || diskFull(err)
	for line := range bytes.Lines(p) {
		o.partial = append(o.partial, line[:min(len(line), maxLine-len(o.partial))]...)
		if line[len(line)-1] == '\n' {
			o.parse(strings.TrimRight(string(o.partial), "\r\n"))
			o.partial = o.partial[:0]
		}
	}
	close(o.changed)
	o.changed = make(chan struct{})
	return len(p), nil
}

func (o *output) parse(line string) {
	if line == "" || line[0] == '\t' || line[0] == ' ' {
		return
	}
	if strings.HasPrefix(line, "[gc") {
		if m := collection.FindStringSubmatch(line); m != nil {
			megabytes, _ := strconv.ParseInt(m[1], 10, 32)
			o.heapPeak = max(o.heapPeak, megabytes<<20)
		}
		return
	}
	if m := entryStart.FindStringSubmatch(line); m != nil {
		e := Entry{Level: m[1], Logger: m[2], Message: m[3]}
		if m := transition.FindStringSubmatch(e.Message); m != nil && State(m[1]) != o.status.State {
			o.enter(State(m[1]))
		}
		o.status.serving = o.status.serving || e.Message == "Kafka Server started"
		o.add(e)
		return
	}
	if !o.continueEntry(line) {
		o.add(Entry{Message: line})
	}
}

// continueEntry reports whether line belongs to the last entry's stack trace.
func (o *output) continueEntry(line string) bool {
	if len(o.status.Entries) == 0 {
		return false
	}
	last := &o.status.Entries[len(o.status.Entries)-1]
	if cause, ok := strings.CutPrefix(line, "Caused by: "); ok {
		if o.newTrace || !o.inTrace {
			last.Cause = cause
		}
		return true
	}
	if o.inTrace || !exception.MatchString(line) {
		return false
	}
	o.inTrace, o.newTrace = true, last.Exception != line
	if o.newTrace {
		last.Exception, last.Cause = line, ""
	}
	return true
}

func (o *output) enter(state State) {
	o.status.State = state
	o.status.Transitions = append(o.status.Transitions, Transition{state, time.Now()})
}

func (o *output) add(e Entry) {
	e.State = o.status.State
	entries := o.status.Entries
	if i := slices.IndexFunc(entries, func(old Entry) bool {
		return old.Message == e.Message && old.Level == e.Level && old.State == e.State
	}); i >= 0 {
		e = entries[i]
		entries = slices.Delete(entries, i, i+1)
	} else if len(entries) == maxEntries {
		entries = entries[1:]
	}
	e.Count++
	o.status.Entries, o.inTrace = append(entries, e), false
}

// snapshot returns the status and a channel that is closed when it may have changed.
func (o *output) snapshot() (Status, <-chan struct{}) {
	o.mu.Lock()
	defer o.mu.Unlock()
	s := o.status
	s.Transitions, s.Entries = slices.Clone(s.Transitions), slices.Clone(s.Entries)
	return s, o.changed
}

func (o *output) peak() int64 {
	o.mu.Lock()
	defer o.mu.Unlock()
	return o.heapPeak
}
