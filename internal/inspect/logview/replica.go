// Package logview compares the logs of a partition's replicas, one page of offsets at a time.
//
// [Read] takes batches from a log, on its broker's loop. [Compare] decodes them on the caller's goroutine. The work of
// both is bounded by the size of a page, whatever the length of the log and whatever a batch unpacks to.
package logview

import (
	"math"

	"github.com/zkcontroller/zkcontroller/internal/brokerparts/commitlog"
	"github.com/zkcontroller/zkcontroller/kafka"
)

const (
	// pageBytes ends a page early. It applies to each replica's batches as stored, and again as unpacked.
	pageBytes = 4 << 20
	// maxUnpacked limits one compressed batch.
	maxUnpacked = 16 << 20
	// MaxHeaders is the number of headers that are decoded for one record.
	MaxHeaders = 1001
)

// Window selects the records of the last Count offsets that are in use below Below.
type Window struct {
	Below int64
	Count int
}

// Newest is the Below of a page that begins at the end of the longest log.
const Newest = math.MaxInt64

// Replica is what one broker has of a Window.
type Replica struct {
	Broker                    kafka.BrokerID
	Err                       error // why the log cannot be read
	Silent                    bool  // Err is that the broker has not answered in time
	Start, End, HighWatermark int64
	Epochs                    []commitlog.EpochEntry

	batches []storedBatch // newest first
	floor   int64         // batches lack no record of the window from here on
	next    int64         // no record lies between the window and this offset
}

// storedBatch is a batch with the state of its transaction in one replica.
type storedBatch struct {
	commitlog.Batch
	open, aborted bool
	excerpt       func(below int64, count, headers, bound int) ([]commitlog.Record, int, error)
}

// Read returns a window of a broker's log.
func Read(id kafka.BrokerID, log *commitlog.Log, w Window) Replica {
	r := Replica{Broker: id, Start: log.LogStartOffset(), End: log.LogEndOffset(), HighWatermark: log.HighWatermark(), Epochs: log.Epochs()}
	batches, floor, err := log.ReadBack(w.Below, w.Count, pageBytes)
	for _, b := range batches {
		r.batches = append(r.batches, storedBatch{b.Batch, b.Open, b.Aborted, b.Excerpt})
	}
	r.floor, r.Err = floor, err
	if r.next = max(w.Below, r.Start); r.Err == nil && r.next < r.End {
		var above [][]byte
		if above, r.Err = log.Read(r.next, 0, r.End, true); len(above) > 0 {
			r.next = max(r.next, commitlog.Batch(above[0]).BaseOffset())
		}
	}
	return r
}

// WithoutBatches returns only the offsets and epochs, so that the batches' memory can be freed.
func (r Replica) WithoutBatches() Replica {
	r.batches = nil
	return r
}

// supersedes reports whether r has given an offset to a later leader epoch than that of a record there.
func (r *Replica) supersedes(offset int64, epoch int32) bool {
	for _, e := range r.Epochs {
		if e.Epoch > epoch {
			return offset >= e.Start && offset >= r.Start
		}
	}
	return false
}
