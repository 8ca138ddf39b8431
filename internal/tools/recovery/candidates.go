package recovery

import (
	"fmt"
	"strings"

	"github.com/zkcontroller/zkcontroller/internal/base/humanize"
	"github.com/zkcontroller/zkcontroller/internal/base/slicesx"
	"github.com/zkcontroller/zkcontroller/internal/inspect/logscan"
)

// CandidateColumns are the headings of Obstacle.Candidates.
var CandidateColumns = []string{"PARTITION", "BROKER", "START", "END", "HIGH WATERMARK", "LAST EPOCHS", "LAST RECORD", "CHECKSUM"}

// candidates returns a row of evidence for each replica, with "-" for what is unknown.
func candidates(replicas []replica) [][]string {
	return slicesx.Map(replicas, func(r replica) []string {
		committed, epochs, when, checksum := "-", "-", "-", "-"
		if !r.isOfOldScan() {
			committed = fmt.Sprint(r.HighWatermark)
		}
		if last := r.Epochs[max(0, len(r.Epochs)-2):]; len(last) > 0 {
			epochs = strings.Join(slicesx.Map(last, func(e logscan.Epoch) string { return fmt.Sprintf("%d from %d", e.Epoch, e.Start) }), ", ")
		}
		if r.lastWrite() > 0 {
			when = formatTime(r.lastWrite())
		}
		if n := len(r.LastBatches); n > 0 {
			checksum = fmt.Sprintf("%08x", r.LastBatches[n-1].Checksum)
		}
		return []string{r.TopicPartition().String(), humanize.Number(r.broker), fmt.Sprint(r.Start), fmt.Sprint(r.End), committed, epochs, when, checksum}
	})
}
