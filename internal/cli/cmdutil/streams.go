package cmdutil

import (
	"bytes"
	"fmt"
	"io"
	"os"
	"sync"
	"time"

	"github.com/spf13/cobra"

	"github.com/zkcontroller/zkcontroller/internal/base/humanize"
)

// Streams are the program's standard output and standard error.
type Streams struct{ Out, Err io.Writer }

// Unblock keeps a server from being held up by a pipe or terminal that nobody reads. Other commands
// must wait for their readers, such as a pager. Call Flush before the program exits.
func (s *Streams) Unblock(cmd *cobra.Command) {
	if cmd.Annotations[Serving] == "" {
		return
	}
	s.Out, s.Err = unblocked(s.Out), unblocked(s.Err)
	cmd.SetOut(s.Out)
	cmd.SetErr(s.Err)
}

func unblocked(w io.Writer) io.Writer {
	f, ok := w.(*os.File)
	if !ok {
		return w
	}
	if info, err := f.Stat(); err == nil && info.Mode().IsRegular() { // it has no reader to wait for
		return w
	}
	return &lossyWriter{to: w}
}

// Flush writes the lines that are still queued, if their reader takes them.
func (s *Streams) Flush() {
	var flushing sync.WaitGroup
	for _, w := range []io.Writer{s.Out, s.Err} {
		if l, ok := w.(*lossyWriter); ok {
			flushing.Go(l.flush)
		}
	}
	flushing.Wait()
}

// Unqueued returns the stream behind w, for a child process to inherit.
func Unqueued(w io.Writer) io.Writer {
	if l, ok := w.(*lossyWriter); ok {
		return l.to
	}
	return w
}

const (
	writePatience = 100 * time.Millisecond // for a reader that has kept up so far
	flushPatience = 500 * time.Millisecond // for each line at exit
	flushLimit    = 3 * time.Second        // for all of them
	queueLimit    = 4 << 20                // bytes
)

// lossyWriter passes writes on from a goroutine of its own. While the reader keeps up, Write waits for that,
// so the two streams stay in order and a crash loses nothing. Once the reader is behind, writes are queued
// without waiting. Beyond queueLimit they are dropped whole, and a line takes their place that counts them.
type lossyWriter struct {
	to io.Writer

	mu      sync.Mutex
	queue   []queuedWrite // the first is being written
	size    int
	written int           // counts the finished writes
	idle    chan struct{} // closed when the queue is empty
}

// queuedWrite is text to write, followed by a number of dropped lines.
type queuedWrite struct {
	text    []byte
	dropped int
}

// Write never fails: a server keeps running without its reader.
func (l *lossyWriter) Write(p []byte) (int, error) {
	if len(p) == 0 {
		return 0, nil
	}
	if idle := l.enqueue(p); idle != nil {
		select {
		case <-idle:
		case <-time.After(writePatience):
		}
	}
	return len(p), nil
}

// enqueue queues or drops p. If the queue was empty, it returns a channel that is closed when it is so again.
func (l *lossyWriter) enqueue(p []byte) <-chan struct{} {
	l.mu.Lock()
	defer l.mu.Unlock()
	if len(l.queue) > 0 && l.size+len(p) > queueLimit {
		l.queue[len(l.queue)-1].dropped += max(1, bytes.Count(p, []byte("\n")))
		return nil
	}
	l.queue, l.size = append(l.queue, queuedWrite{text: bytes.Clone(p)}), l.size+len(p)
	if len(l.queue) > 1 {
		return nil
	}
	l.idle = make(chan struct{})
	go l.drain(l.queue[0].text)
	return l.idle
}

// drain writes the queue, whose first text is given, until it is empty.
func (l *lossyWriter) drain(text []byte) {
	for text != nil {
		_, _ = l.to.Write(text)
		text = l.next()
	}
}

// next removes the text that was written from the queue, and returns the next one or nil.
func (l *lossyWriter) next() []byte {
	l.mu.Lock()
	defer l.mu.Unlock()
	done := l.queue[0]
	l.written++
	l.size -= len(done.text)
	if done.dropped > 0 {
		l.queue[0] = queuedWrite{text: droppedNote(done.dropped, done.text)}
		l.size += len(l.queue[0].text)
		return l.queue[0].text
	}
	l.queue[0] = queuedWrite{}
	if l.queue = l.queue[1:]; len(l.queue) == 0 {
		close(l.idle)
		return nil
	}
	return l.queue[0].text
}

// droppedNote returns a line that the reader of the line before it can parse: JSON, or else a comment of YAML.
func droppedNote(lines int, before []byte) []byte {
	text := humanize.Counted(lines, "line") + " dropped because the output was not read"
	if bytes.HasPrefix(before, []byte("{")) {
		return fmt.Appendf(nil, `{"time":%q,"event":"omitted","message":%q}`+"\n", time.Now().Format(time.RFC3339Nano), text)
	}
	return []byte("# " + text + "\n")
}

// flush waits until the queue is empty, or the reader has stopped reading.
func (l *lossyWriter) flush() {
	limit := time.After(flushLimit)
	for last := -1; ; {
		l.mu.Lock()
		idle, written := l.idle, l.written
		l.mu.Unlock()
		if idle == nil || written == last {
			return
		}
		last = written
		select {
		case <-idle:
			return
		case <-limit:
			return
		case <-time.After(flushPatience):
		}
	}
}
