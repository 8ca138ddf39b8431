package logview

import (
	"bytes"
	"slices"

	"github.com/zkcontroller/zkcontroller/internal/brokerparts/commitlog"
)

// decoder decodes the batches of a window. A batch that several replicas have is decoded once.
type decoder struct {
	Window
	done map[int64]decoded // by base offset
}

type decoded struct {
	batch commitlog.Batch
	rows  []Row // oldest first
	size  int   // unpacked
}

// replicaRow is a row as one replica has it.
type replicaRow struct {
	Row
	Copy
}

// rows returns a replica's rows, newest first, and the offset from which on they are complete.
func (d *decoder) rows(r Replica) (rows []replicaRow, floor int64) {
	unpacked := 0
	for _, b := range r.batches {
		batch := d.decode(b)
		for _, row := range slices.Backward(batch.rows) {
			if row.Offset < r.Start {
				return rows, r.Start
			}
			if rows = append(rows, replicaRow{row, Copy{true, row.Offset < r.HighWatermark, b.open, b.aborted}}); len(rows) == d.Count {
				return rows, row.From
			}
		}
		if unpacked += batch.size; unpacked >= pageBytes {
			return rows, b.BaseOffset()
		}
	}
	return rows, r.floor
}

func (d *decoder) decode(b storedBatch) decoded {
	if known := d.done[b.BaseOffset()]; bytes.Equal(known.batch, b.Batch) {
		return known
	}
	records, size, err := b.excerpt(d.Below, d.Count, MaxHeaders, maxUnpacked)
	out, row := decoded{batch: b.Batch, size: size}, Row{Epoch: b.LeaderEpoch(), Producer: b.ProducerID(), Marker: markerOf(b.Batch)}
	if err != nil {
		row.From, row.Offset, row.Timestamp, row.Err = b.BaseOffset(), min(b.LastOffset(), d.Below-1), b.MaxTimestamp(), err
		out.rows, out.size = []Row{row}, maxUnpacked
	}
	for _, record := range records {
		row.Record, row.From = record, record.Offset
		out.rows = append(out.rows, row)
	}
	if d.done == nil {
		d.done = map[int64]decoded{}
	}
	d.done[b.BaseOffset()] = out
	return out
}

func markerOf(b commitlog.Batch) string {
	switch m, ok := b.Marker(); {
	case !b.Control():
		return ""
	case !ok:
		return "control"
	case m.Committed:
		return "commit"
	}
	return "abort"
}
