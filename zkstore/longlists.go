package zkstore

import (
	"github.com/sirupsen/logrus"

	"github.com/zkcontroller/zkcontroller/internal/protocol/zkwire"
	"github.com/zkcontroller/zkcontroller/zkpaths"
)

// listLimits are the longest answers that Java clients accept by default, the highest
// first. ZooKeeper lets a list of children grow past both.
var listLimits = []struct {
	bytes   int
	warning string
}{
	{4 << 20, "a list of znodes is above 4 MB: Kafka's brokers cannot read it, so none of them can become controller"},
	{zkwire.MaxFrame, "a list of znodes is above 1 MB: ZooKeeper's shell cannot read it, and above 4 MB Kafka's brokers cannot either"},
}

// listOverhead is the header, the count and the Stat of an answer to getChildren2.
const listOverhead = 16 + 4 + 68

// longList is a path whose children have passed a limit.
type longList struct {
	path  string
	limit int
}

// warnOfLongLists logs one warning for each path and limit.
func (s *Session) warnOfLongLists(reads []zkpaths.Read, nodes []zkpaths.Node) {
	for i := range nodes {
		size := listOverhead
		for _, name := range nodes[i].Children {
			size += 4 + len(name)
		}
		for _, limit := range listLimits {
			if size <= limit.bytes {
				continue
			}
			if _, warned := s.warned.LoadOrStore(longList{reads[i].Path, limit.bytes}, true); !warned {
				s.log.WithFields(logrus.Fields{"path": reads[i].Path, "children": len(nodes[i].Children), "bytes": size,
					"remedy": "raise -Djute.maxbuffer of every Java client, or delete those that are no longer needed"}).Warn(limit.warning)
			}
			break
		}
	}
}
