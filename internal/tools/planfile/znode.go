package planfile

import "github.com/zkcontroller/zkcontroller/zkpaths"

// ZnodeRoom is the size of the largest request znode, in bytes: the client's
// request limit less path and headers.
const ZnodeRoom = 1_000_000 - 1024

// ZnodeSize returns the size of moves as one request znode, and the number of
// pieces into which they must be split to fit into ZnodeRoom.
func ZnodeSize(moves []zkpaths.Reassignment) (size, pieces int) {
	if size = len(zkpaths.EncodeReassignments(moves)); size <= ZnodeRoom {
		return size, 1
	}
	frame := len(zkpaths.EncodeReassignments(nil))
	pieces, room := 1, ZnodeRoom-frame
	for i := range moves {
		entry := len(zkpaths.EncodeReassignments(moves[i:i+1])) - frame + len(",")
		if entry > room {
			pieces, room = pieces+1, ZnodeRoom-frame
		}
		room -= entry
	}
	return size, pieces
}
