package zkstore

import (
	"bytes"
	"crypto/rand"
	"encoding/binary"
)

// This file is the one exception to the rule that the link changes no byte after the handshake
// (DESIGN.md#zookeeper-sessions). It stands in for the library's GetW, ExistsW and ChildrenW, which have a data race in
// v1.0.4.
//
// On every connection, the library first starts to receive, and then restores the watches that it knows.
// For that it reads its last zxid, which each reply writes, without a lock (spec/zookeeper.md §1.3, 2).
// Even the first connection has the race, if a watch is set before the library gets that far. Nothing
// tells a caller when it has, so no wait can avoid the race. The resync would make up for a lost notice,
// but the race detector would fail users' tests with zktest at random.
//
// So the library is never told of a watch. It still passes on the notices, and the resync restores the
// watches with one read each. To try a new release of the library, use its three calls in
// Session.request, and run TestWatchRightAfterDial a hundred times with -race on a busy machine.

// watchMark, appended to the path of a plain read, makes the link set the request's watch flag.
// It is random, so that no real path or payload ends with it.
var watchMark = rand.Text()

// applyWatchMark turns a marked read into one with a watch. Other frames are returned as they are.
func applyWatchMark(frame []byte) []byte {
	const pathAt = 16 // after the frame's length, the xid, the opcode and the path's length
	head, marked := bytes.CutSuffix(frame, []byte(watchMark+"\x00"))
	if !marked {
		return frame
	}
	out := append(bytes.Clone(head), 1)
	binary.BigEndian.PutUint32(out, uint32(len(out)-4))
	binary.BigEndian.PutUint32(out[pathAt-4:], uint32(len(head)-pathAt))
	return out
}
