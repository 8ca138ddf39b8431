package zkstore

import (
	"bytes"
	"crypto/rand"
	"encoding/binary"
)

// watchMark, appended to the path of a plain read, makes the link set the request's watch
// flag. The library thus never knows of a watch, but still passes on its notice. It would
// restore the watches it knows on every connection, even the first, with a zxid that it
// reads in a data race (spec/zookeeper.md §1.3, 2). The resync restores them instead.
//
// The mark is random, so that no real path or payload ends with it.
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
