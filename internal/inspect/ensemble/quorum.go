package ensemble

import (
	"bytes"
	"context"
	"io"
	"net"
	"sync"
	"time"

	"github.com/zkcontroller/zkcontroller/internal/base/slicesx"
)

// Quorum is the state of the servers of an address at which no session could be opened.
type Quorum struct {
	Waiting []string // they run, and say that they have no quorum
	Silent  []string // they accept no connection, or say nothing
	Serving []string
}

// Lost reports whether ZooKeeper runs but lacks a quorum. If no server answers, the address may as well be wrong.
func (q Quorum) Lost() bool { return len(q.Waiting) > 0 && len(q.Serving) == 0 }

// AllSilent reports whether servers were asked, and none has answered.
func (q Quorum) AllSilent() bool { return len(q.Silent) > 0 && len(q.Waiting)+len(q.Serving) == 0 }

// AskQuorum sends each server srvr, which ZooKeeper answers without a session and whatever its 4lw.commands.whitelist says.
func AskQuorum(ctx context.Context, servers []string, timeout time.Duration, dial func(ctx context.Context, server string) (net.Conn, error)) (q Quorum) {
	ctx, cancel := context.WithTimeout(ctx, timeout)
	defer cancel()
	servers = slicesx.Distinct(servers)
	answers := make([][]byte, len(servers))
	var wg sync.WaitGroup
	for i, server := range servers {
		wg.Go(func() {
			conn, err := dial(ctx, server)
			if err != nil {
				return
			}
			defer conn.Close()
			defer context.AfterFunc(ctx, func() { conn.Close() })()
			if _, err := io.WriteString(conn, "srvr"); err == nil {
				answers[i], _ = io.ReadAll(io.LimitReader(conn, 4096)) // the server may reset the connection after the text
			}
		})
	}
	wg.Wait()
	for i, text := range answers {
		switch {
		case bytes.Contains(text, []byte("not currently serving")), bytes.Contains(text, []byte("\nMode: read-only")):
			q.Waiting = append(q.Waiting, servers[i])
		case bytes.Contains(text, []byte("\nMode: ")):
			q.Serving = append(q.Serving, servers[i])
		default:
			q.Silent = append(q.Silent, servers[i])
		}
	}
	return q
}
