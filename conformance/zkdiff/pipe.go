package main

import (
	"bufio"
	"encoding/binary"
	"net"
	"time"
)

// pipeConn keeps a window of requests in flight on one connection.
type pipeConn struct {
	c  net.Conn
	br *bufio.Reader
	bw *bufio.Writer
}

func dialPipe(addr string) (*pipeConn, error) {
	c, err := dialTCP(addr)
	if err != nil {
		return nil, err
	}
	var e enc
	e.i32(0)
	e.i64(0)
	e.i32(30000)
	e.i64(0)
	e.buf(make([]byte, 16))
	e.bool(false)
	p := &pipeConn{c: c, br: bufio.NewReaderSize(c, 256<<10), bw: bufio.NewWriterSize(c, 256<<10)}
	p.put(e.b)
	p.bw.Flush()
	_, err = readFrame(p.br)
	return p, err
}

func (p *pipeConn) put(b []byte) {
	p.bw.Write(binary.BigEndian.AppendUint32(p.bw.AvailableBuffer(), uint32(len(b))))
	p.bw.Write(b)
}

// next returns the next frame, which is valid until the next call. The generator shares
// the cores with the server, so it copies only a frame that its buffer cannot hold.
func (p *pipeConn) next() ([]byte, error) {
	head, err := p.br.Peek(4)
	if err != nil {
		return nil, err
	}
	n := binary.BigEndian.Uint32(head)
	if n > uint32(p.br.Size()-4) {
		return readFrame(p.br)
	}
	b, err := p.br.Peek(4 + int(n))
	if err != nil {
		return nil, err
	}
	p.br.Discard(len(b))
	return b[4:], nil
}

// answer returns the next answer, skipping events and pings.
func (p *pipeConn) answer() (code int32, body []byte, err error) {
	for {
		b, err := p.next()
		if err != nil {
			return 0, nil, err
		}
		d := dec{b: b}
		if xid, _, code := d.i32(), d.i64(), d.i32(); xid != -1 && xid != -2 {
			return code, d.b, nil
		}
	}
}

// run sends requests 0, 1… with at most window unanswered until gen, which appends the op
// code and the body, says stop. It calls each with the answer and its latency, and returns
// the number answered.
func (p *pipeConn) run(window int, gen func(e *enc, i int) bool, each func(err int32, body []byte, d time.Duration)) (int, error) {
	sent := make(chan time.Time, window)
	var rerr error
	n := 0
	done := make(chan struct{})
	slots := make(chan struct{}, window)
	go func() {
		defer close(done)
		for at := range sent {
			code, body, err := p.answer()
			if err != nil {
				rerr = err
				return
			}
			n++
			each(code, body, time.Since(at))
			<-slots
		}
	}()
	var e enc
	for i := 0; ; i++ {
		e.b = e.b[:0]
		e.i32(int32(i + 1))
		if !gen(&e, i) {
			break
		}
		select {
		case slots <- struct{}{}:
		default:
			p.bw.Flush()
			select {
			case slots <- struct{}{}:
			case <-done:
				return n, rerr
			}
		}
		p.put(e.b)
		sent <- time.Now()
	}
	p.bw.Flush()
	close(sent)
	<-done
	return n, rerr
}
