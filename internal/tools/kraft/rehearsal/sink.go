package rehearsal

import (
	"context"
	"encoding/binary"
	"fmt"
	"io"
	"maps"
	"net"
	"sync"

	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/zkcontroller/zkcontroller/kafka"
)

const loopback = "127.0.0.1"

// Traffic counts the requests of one kind to one broker.
type Traffic struct {
	Count int   `json:"count"`
	Bytes int64 `json:"bytes"`
}

// sink stands in for the brokers' ports. It answers control requests with code 0
// and counts them. It does not decode them, so their size costs it no memory.
type sink struct {
	ports map[kafka.BrokerID]int32
	stop  context.CancelFunc
	wg    sync.WaitGroup

	mu      sync.Mutex
	traffic map[kafka.BrokerID]map[string]Traffic
}

// openSink opens a loopback port for each broker.
func openSink(ids []kafka.BrokerID) (*sink, error) {
	ctx, stop := context.WithCancel(context.Background())
	s := &sink{ports: map[kafka.BrokerID]int32{}, stop: stop, traffic: map[kafka.BrokerID]map[string]Traffic{}}
	for _, id := range ids {
		ln, err := net.Listen("tcp", loopback+":0")
		if err != nil {
			s.close()
			return nil, fmt.Errorf("open a port for broker %d: %w", id, err)
		}
		s.ports[id] = int32(ln.Addr().(*net.TCPAddr).Port)
		s.wg.Go(func() {
			<-ctx.Done()
			_ = ln.Close() // ends accept
		})
		s.wg.Go(func() { s.accept(ctx, id, ln) })
	}
	return s, nil
}

func (s *sink) close() {
	s.stop()
	s.wg.Wait()
}

func (s *sink) accept(ctx context.Context, id kafka.BrokerID, ln net.Listener) {
	for {
		conn, err := ln.Accept()
		if err != nil {
			return
		}
		s.wg.Go(func() {
			defer conn.Close()
			defer context.AfterFunc(ctx, func() { _ = conn.Close() })()
			for s.answer(id, conn) {
			}
		})
	}
}

// answer serves one request and reports whether the connection is still usable.
func (s *sink) answer(id kafka.BrokerID, conn net.Conn) bool {
	var head [12]byte // size, key, version, correlation id
	if _, err := io.ReadFull(conn, head[:]); err != nil {
		return false
	}
	size, key := int64(binary.BigEndian.Uint32(head[:])), kmsg.Key(binary.BigEndian.Uint16(head[4:]))
	kind := map[kmsg.Key]string{kmsg.LeaderAndISR: "LeaderAndIsr", kmsg.StopReplica: "StopReplica", kmsg.UpdateMetadata: "UpdateMetadata"}[key]
	if kind == "" || size < 8 {
		return false
	}
	if _, err := io.CopyN(io.Discard, conn, size-8); err != nil {
		return false
	}
	s.count(id, kind, size)

	response := key.Response()
	response.SetVersion(int16(binary.BigEndian.Uint16(head[6:])))
	frame := append(make([]byte, 4), head[8:]...)
	if response.IsFlexible() {
		frame = append(frame, 0) // no tagged fields
	}
	frame = response.AppendTo(frame)
	binary.BigEndian.PutUint32(frame, uint32(len(frame)-4))
	_, err := conn.Write(frame)
	return err == nil
}

func (s *sink) count(id kafka.BrokerID, kind string, size int64) {
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.traffic[id] == nil {
		s.traffic[id] = map[string]Traffic{}
	}
	t := s.traffic[id][kind]
	s.traffic[id][kind] = Traffic{t.Count + 1, t.Bytes + size}
}

// received returns the requests so far, by broker and kind.
func (s *sink) received() map[kafka.BrokerID]map[string]Traffic {
	s.mu.Lock()
	defer s.mu.Unlock()
	all := maps.Clone(s.traffic)
	for id, kinds := range all {
		all[id] = maps.Clone(kinds)
	}
	return all
}
