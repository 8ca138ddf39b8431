package logscan

import (
	"encoding/binary"
	"hash/crc32"
	"strings"
	"testing"

	"github.com/zkcontroller/zkcontroller/internal/brokerparts/commitlog"
	"github.com/zkcontroller/zkcontroller/kafka"
)

// A scan that takes one of these for a torn write reports a shorter log, and another replica leads.
func TestEntriesWithoutOptionalParts(t *testing.T) {
	// The cleaner keeps the header of a producer's last batch.
	emptied := []byte(batch(1, 1, "b")[:commitlog.HeaderSize])
	binary.BigEndian.PutUint32(emptied[lengthAt:], commitlog.HeaderSize-lengthEnd)
	binary.BigEndian.PutUint32(emptied[commitlog.HeaderSize-4:], 0) // the count of records
	binary.BigEndian.PutUint32(emptied[checksumAt:], crc32.Checksum(emptied[checksumEnd:], castagnoli))

	body := "\x00\x00" + strings.Repeat("\xff", 8) // format v0, no attributes, and the length -1 twice
	bare := binary.BigEndian.AppendUint64(nil, 1)
	bare = binary.BigEndian.AppendUint32(bare, uint32(4+len(body)))
	bare = binary.BigEndian.AppendUint32(bare, crc32.ChecksumIEEE([]byte(body)))

	for name, entry := range map[string]string{"a batch without records": string(emptied), "a message without key and value": string(bare) + body} {
		for after, end := range map[string]int64{"": 2, batch(2, 1, "c"): 3} {
			r := only(t, files{file(0, "log"): batch(0, 1, "a") + entry + after}.write(t, t.TempDir()), Options{})
			if r.End != end || len(r.LastBatches) != int(end-r.Cleaned) || r.Damage != "" {
				t.Errorf("%s, want the end %d: %+v", name, end, r)
			}
		}
	}
}

func TestSmallFilesWithoutEntries(t *testing.T) {
	r := only(t, files{file(0, "log"): batch(0, 1, "a"), "t-0/leader-epoch-checkpoint": "0\n0\n",
		"t-0/partition.metadata": "version: 0\ntopic_id: " + kafka.TopicID{}.String()}.write(t, t.TempDir()), Options{})
	if r.End != 1 || r.LastEpoch != 1 || len(r.Epochs) > 0 || r.TopicID != "" || r.Damage != "" {
		t.Errorf("%+v", r)
	}
}
