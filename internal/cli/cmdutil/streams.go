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

// Drained returns a channel that is closed once w has nothing queued. A sole writer that waits for it loses no line.
func Drained(w io.Writer) <-chan struct{} {
	if l, ok := w.(*lossyWriter); ok {
		l.mu.Lock()
		defer l.mu.Unlock()
		if l.idle != nil {
			return l.idle
		}
	}
	now := make(chan struct{})
	close(now)
	return now
}

const (
	writePatience = 100 * time.Millisecond // for all the writes of one second together
	flushPatience = 500 * time.Millisecond // for each line at exit
	flushLimit    = 3 * time.Second        // for all of them but the last
	queueLimit    = 4 << 20                // bytes
)

// lossyWriter passes writes on from a goroutine of its own. While the reader keeps up, Write waits for that,
// so the two streams stay in order and a crash loses nothing. Once the reader is behind, or has used up
// writePatience, writes are queued without waiting, so that a slow reader does not set the pace of elections.
// Beyond queueLimit the oldest are dropped whole, and a line that counts them takes their place. The newest is
// never dropped, since it may say why the program ends.
type lossyWriter struct {
	to io.Writer

	mu      sync.Mutex
	queue   [][]byte      // behind the text that is being written
	size    int           // of the queue, in bytes
	dropped int           // lines that came before the queue
	written int           // counts the finished writes
	idle    chan struct{} // closed when all is written; nil from then on

	second time.Time     // when the present second began
	waited time.Duration // in that second
}

// Write never fails: a server keeps running without its reader.
func (l *lossyWriter) Write(p []byte) (int, error) {
	if len(p) == 0 {
		return 0, nil
	}
	if idle := l.enqueue(p); idle != nil {
		l.await(idle)
	}
	return len(p), nil
}

// await waits for idle, with the patience that is left in this second.
func (l *lossyWriter) await(idle <-chan struct{}) {
	began := time.Now()
	l.mu.Lock()
	if began.Sub(l.second) >= time.Second {
		l.second, l.waited = began, 0
	}
	left := writePatience - l.waited
	l.mu.Unlock()

	select {
	case <-idle:
	case <-time.After(left):
	}

	l.mu.Lock()
	l.waited += time.Since(began)
	l.mu.Unlock()
}

// enqueue queues p. If nothing was being written, it returns a channel that is closed when that is so again.
func (l *lossyWriter) enqueue(p []byte) <-chan struct{} {
	l.mu.Lock()
	defer l.mu.Unlock()
	if l.idle == nil {
		l.idle = make(chan struct{})
		go l.drain(bytes.Clone(p))
		return l.idle
	}
	l.queue, l.size = append(l.queue, bytes.Clone(p)), l.size+len(p)
	l.trim(queueLimit)
	return nil
}

// trim drops the oldest writes until limit bytes or only the newest are left.
func (l *lossyWriter) trim(limit int) {
	for l.size > limit && len(l.queue) > 1 {
		l.dropped += max(1, bytes.Count(l.pop(), []byte("\n")))
	}
}

func (l *lossyWriter) pop() []byte {
	text := l.queue[0]
	l.queue[0] = nil
	l.queue, l.size = l.queue[1:], l.size-len(text)
	return text
}

// drain writes text, and then the queue until it is empty.
func (l *lossyWriter) drain(text []byte) {
	for text != nil {
		_, _ = l.to.Write(text)
		text = l.next()
	}
}

// next returns the next text to write, or nil.
func (l *lossyWriter) next() []byte {
	l.mu.Lock()
	defer l.mu.Unlock()
	l.written++
	if len(l.queue) == 0 {
		close(l.idle)
		l.idle = nil
		return nil
	}
	text := l.pop()
	if l.dropped > 0 {
		text = append(droppedNote(l.dropped, text), text...)
		l.dropped = 0
	}
	return text
}

// droppedNote returns a line that the reader of the next line can parse: JSON, or else a comment of YAML.
func droppedNote(lines int, next []byte) []byte {
	text := humanize.Counted(lines, "line") + " dropped because the output was not read"
	if bytes.HasPrefix(next, []byte("{")) {
		return fmt.Appendf(nil, `{"time":%q,"event":"omitted","message":%q}`+"\n", time.Now().Format(time.RFC3339Nano), text)
	}
	return []byte("# " + text + "\n")
}

// flush waits until the queue is empty, or the reader has stopped reading. A reader that is too
// slow for all of it gets the end.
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
			l.mu.Lock()
			l.trim(0)
			l.mu.Unlock()
			select {
			case <-idle:
			case <-time.After(2 * flushPatience): // for the write under way and the last
			}
			return
		case <-time.After(flushPatience):
		}
	}
}
