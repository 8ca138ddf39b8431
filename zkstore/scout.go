package zkstore

import (
	"bytes"
	"context"
	"io"
	"sync"
	"time"

	"github.com/zkcontroller/zkcontroller/internal/base/ctxtime"
)

// scoutTimeout bounds one question. A new connection then follows, because TCP repeats a lost
// packet only after a second or more.
const scoutTimeout = 400 * time.Millisecond

// scout watches over one step of an attempt to resume the session, until stop is called. A server that
// hangs or is cut off would hold the attempt for seconds, while another may be serving already. So if
// the step is slow, scout keeps asking all servers whether they serve. When one does, it calls abort
// and makes that server the next to try. The session itself cannot be offered to several at once:
// each server that accepts it takes it away from the previous one.
//
// Every abort doubles what counts as slow, so that a server that is merely slow gets its time.
func (l *link) scout(abort func()) (stop func()) {
	if l.granted.Load() == 0 {
		return func() {}
	}
	l.mu.Lock()
	slow := longestPause << min(l.aborted, 10)
	l.mu.Unlock()
	ctx, cancel := context.WithCancel(l.ctx)
	var scouts sync.WaitGroup
	var found sync.Once
	for i, addr := range l.opt.Servers {
		scouts.Go(func() {
			for pause := slow; ctxtime.Sleep(ctx, pause) == nil; {
				asked := time.Now()
				if l.serves(ctx, addr) {
					found.Do(func() { l.prefer(i); abort(); cancel() })
				}
				pause = max(longestPause-time.Since(asked), time.Millisecond)
			}
		})
	}
	return func() { cancel(); scouts.Wait() }
}

// prefer makes a server the next to try, without a pause.
func (l *link) prefer(server int) {
	l.mu.Lock()
	defer l.mu.Unlock()
	l.next, l.hurry = server, true
	l.aborted++
}

// serves reports whether a server says that it takes sessions. ZooKeeper answers srvr whatever its
// 4lw.commands.whitelist says, and names a mode only while it has a quorum.
func (l *link) serves(ctx context.Context, addr string) bool {
	ctx, cancel := context.WithTimeout(ctx, scoutTimeout)
	defer cancel()
	conn, err := l.opt.dial(ctx, addr)
	if err != nil {
		return false
	}
	defer conn.Close()
	defer context.AfterFunc(ctx, func() { conn.Close() })()
	if _, err := io.WriteString(conn, "srvr"); err != nil {
		return false
	}
	text, _ := io.ReadAll(io.LimitReader(conn, 4096)) // the server may reset the connection after the text
	return bytes.Contains(text, []byte("\nMode: ")) && !bytes.Contains(text, []byte("\nMode: read-only"))
}
