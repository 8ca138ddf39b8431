package main

import (
	"encoding/binary"
	"errors"
	"fmt"
	"os"
	"slices"
	"strconv"
	"sync"
	"sync/atomic"
	"syscall"
	"time"
)

// Sizes on the wire, by which the answer to a multi is checked.
const (
	multiHeaderSize = 9
	statSize        = 68
)

// multiHeader appends what precedes each operation of a multi, or with -1 its end.
func (e *enc) multiHeader(op int32) {
	e.i32(op)
	e.bool(op == -1)
	e.i32(-1)
}

// multi appends a multi of n operations of one kind; part appends their bodies.
func (e *enc) multi(of int32, n int, part func(i int)) {
	e.i32(opMulti)
	for i := range n {
		e.multiHeader(of)
		part(i)
	}
	e.multiHeader(-1)
}

// ring holds one encoded operation for each node of a connection.
type ring struct {
	enc
	starts []int // of each operation, and the end of the last
}

// appendTo appends n operations, beginning with number i and wrapping around.
func (r *ring) appendTo(e *enc, i, n int) {
	for size := len(r.starts) - 1; n > 0; {
		i %= size
		end := min(i+n, size)
		e.b = append(e.b, r.b[r.starts[i]:r.starts[end]]...)
		i, n = end, n-(end-i)
	}
}

// load is one round's connections to a server. Each has nodes of its own.
type load struct {
	target   *target
	conns    []*pipeConn
	prefixes []string // of each connection's nodes
	made     []int    // how many nodes each has created
}

// step is one measurement.
type step struct {
	name   string
	window int
	per    int // operations in a request
	size   int // of the answer's body; 0: any
	gen    func(e *enc, c, i int)
}

// path appends the path of a connection's node.
func (l *load) path(e *enc, c, i int) {
	at := len(e.b)
	e.i32(0)
	e.b = strconv.AppendInt(append(e.b, l.prefixes[c]...), int64(i), 10)
	binary.BigEndian.PutUint32(e.b[at:], uint32(len(e.b)-at-4))
}

// repeat returns a step that applies op to every node in turn: singly if multi is 0, or else
// 100 to a request of that kind. The operations are encoded before the clock starts. size is
// that of one result.
func (l *load) repeat(name string, window int, multi, op int32, size int) step {
	rings := make([]ring, len(l.conns))
	for c := range rings {
		r := &rings[c]
		r.b = make([]byte, 0, l.made[c]*(len(l.prefixes[c])+len(value)+32))
		for i := range l.made[c] {
			r.starts = append(r.starts, len(r.b))
			if multi == 0 {
				r.i32(op)
			} else {
				r.multiHeader(op)
			}
			if l.path(&r.enc, c, i); op == opSetData {
				r.buf(value)
				r.i32(-1)
			} else {
				r.bool(false)
			}
		}
		r.starts = append(r.starts, len(r.b))
	}
	if multi == 0 {
		return step{name, window, 1, size, func(e *enc, c, i int) { rings[c].appendTo(e, i, 1) }}
	}
	return step{name, window, 100, 100*(multiHeaderSize+size) + multiHeaderSize, func(e *enc, c, i int) {
		e.i32(multi)
		rings[c].appendTo(e, i*100, 100)
		e.multiHeader(-1)
	}}
}

// measure runs a step on all connections while more says so. It also returns how many
// requests each had answered.
func (l *load) measure(s step, more func(c, i int) bool) (result, []int, error) {
	var (
		wg    sync.WaitGroup
		errs  atomic.Int64
		lats  = make([][]time.Duration, len(l.conns))
		count = make([]int, len(l.conns))
		fails = make([]error, len(l.conns))
	)
	serverCPU, generatorCPU, start := l.target.cpu(), ownCPU(), time.Now()
	for c, p := range l.conns {
		wg.Go(func() {
			count[c], fails[c] = p.run(s.window, func(e *enc, i int) bool {
				s.gen(e, c, i)
				return more(c, i)
			}, func(code int32, body []byte, d time.Duration) {
				if code != 0 || s.size != 0 && len(body) != s.size {
					errs.Add(1)
				}
				lats[c] = append(lats[c], d)
			})
		})
	}
	wg.Wait()
	elapsed := time.Since(start)
	generatorCPU, serverCPU = ownCPU()-generatorCPU, l.target.cpu()-serverCPU
	if err := errors.Join(fails...); err != nil {
		return result{}, nil, fmt.Errorf("%s: %w", s.name, err)
	}
	all := slices.Concat(lats...)
	slices.Sort(all)
	r := result{rate: float64(len(all)*s.per) / elapsed.Seconds(), errs: errs.Load()}
	if ops := time.Duration(len(all) * s.per); ops > 0 {
		r.p50, r.p99 = all[len(all)/2], all[len(all)*99/100]
		r.server, r.generator = serverCPU/ops, generatorCPU/ops
	}
	return r, count, nil
}

// ownCPU returns the CPU time that this process has used.
func ownCPU() time.Duration {
	var u syscall.Rusage
	syscall.Getrusage(syscall.RUSAGE_SELF, &u)
	return time.Duration(u.Utime.Nano() + u.Stime.Nano())
}

// each sends one request for each path, and stops at the first that fails.
func (l *load) each(op int32, paths []string, body func(path string) []byte) error {
	for _, path := range paths {
		p := l.conns[0]
		p.put(request(1, op, body(path)))
		p.bw.Flush()
		if code, _, err := p.answer(); err != nil {
			return err
		} else if code != 0 {
			return fmt.Errorf("set-up failed: %d", code)
		}
	}
	return nil
}

// suite runs every measurement once, on nodes of its own, and deletes them.
func suite(t *target, round, conns, window int, dur time.Duration) (map[string]result, error) {
	l, parents := &load{target: t}, []string{fmt.Sprintf("/perf-%d-%d", os.Getpid(), round)}
	for c := range conns {
		p, err := dialPipe(t.addr)
		if err != nil {
			return nil, err
		}
		defer p.c.Close()
		parent := fmt.Sprintf("%s/c%d", parents[0], c)
		l.conns, l.prefixes, parents = append(l.conns, p), append(l.prefixes, parent+"/n"), append(parents, parent)
	}
	err := l.each(opCreate, parents, func(path string) []byte { return createReq(path, nil) })
	if err != nil {
		return nil, err
	}
	timed := func(s step) (result, []int, error) {
		end := time.Now().Add(dur)
		return l.measure(s, func(int, int) bool { return time.Until(end) > 0 })
	}
	res, afterPath := map[string]result{}, createReq("", value)[4:]
	create := step{"create", window, 1, 0, func(e *enc, c, i int) { e.i32(opCreate); l.path(e, c, i); e.b = append(e.b, afterPath...) }}
	if res[create.name], l.made, err = timed(create); err != nil {
		return nil, err
	}
	if fewest := slices.Min(l.made); fewest < 20 {
		return nil, fmt.Errorf("only %d creates in %v", fewest, dur)
	}
	dataSize := 4 + len(value) + statSize
	for _, s := range []struct {
		name      string
		window    int
		multi, op int32
		size      int
	}{
		{"get", window, 0, opGetData, dataSize},
		{"exists", window, 0, opExists, statSize},
		{"set", window, 0, opSetData, statSize},
		{"multi100", min(window, 10), opMulti, opSetData, statSize},
		{"multiRead100", min(window, 10), opMultiRead, opGetData, dataSize},
		{"sync-get", 1, 0, opGetData, dataSize},
		{"sync-set", 1, 0, opSetData, statSize},
	} {
		if res[s.name], _, err = timed(l.repeat(s.name, s.window, s.multi, s.op, s.size)); err != nil {
			return nil, err
		}
	}
	if err := notify(t.addr, parents[1], min(1000, l.made[0]), dur, res); err != nil {
		return nil, err
	}
	remove := step{"delete", window, 1, 0, func(e *enc, c, i int) { e.i32(opDelete); l.path(e, c, i); e.i32(-1) }}
	if res[remove.name], _, err = l.measure(remove, func(c, i int) bool { return i < l.made[c] }); err != nil {
		return nil, err
	}
	slices.Reverse(parents)
	return res, l.each(opDelete, parents, func(path string) []byte { return pathReq(path, func(e *enc) { e.i32(-1) }) })
}
