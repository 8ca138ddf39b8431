package transactions

import (
	"errors"
	"fmt"
	"time"

	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/zkcontroller/zkcontroller/internal/brokerparts/commitlog"
)

// Kafka stops loading at the first record that it cannot read, and serves the older states that it
// has by then. An older state may say that a committed transaction is open. Here loading goes on, and
// only those ids are refused whose latest state is in doubt.

// maxErrors limits the errors that one Load reports.
const maxErrors = 10

// Load replays complete batches of partition n, in log order, and reports what it cannot read. It
// does nothing if the partition is not loading.
func (c *Coordinator) Load(n int32, batches []byte) error {
	p := c.partitions[n]
	if p == nil || !p.loading {
		return nil
	}
	var errs []error
	failed := func(err error) {
		if len(errs) < maxErrors {
			errs = append(errs, err)
		}
	}
	for b, err := range commitlog.Batches(batches) {
		var records []commitlog.Record
		if err == nil {
			records, err = recordsOf(b)
		}
		if err != nil {
			p.lose()
			failed(fmt.Errorf("%w; ids without a later record get COORDINATOR_NOT_AVAILABLE until a whole replica leads", err))
		}
		for _, r := range records {
			if err := p.replay(r); err != nil {
				failed(fmt.Errorf("the record at offset %d: %w", r.Offset, err))
			}
		}
	}
	return errors.Join(errs...)
}

func recordsOf(b commitlog.Batch) ([]commitlog.Record, error) {
	if !b.CheckCRC() {
		return nil, fmt.Errorf("the batch at offset %d has a wrong checksum", b.BaseOffset())
	}
	if b.Control() {
		return nil, nil
	}
	records, err := b.Records()
	if err != nil {
		return nil, fmt.Errorf("the batch at offset %d: %w", b.BaseOffset(), err)
	}
	return records, nil
}

// lose notes that records are missing here, which may have been about any id.
func (p *partition) lose() {
	p.gap = true
	clear(p.ids)
}

func (p *partition) replay(r commitlog.Record) error {
	if len(r.Key) >= 2 && (r.Key[0] != 0 || r.Key[1] != 0) {
		return nil // a later release's kind of record
	}
	var key kmsg.TxnMetadataKey
	if err := key.ReadFrom(r.Key); err != nil { // the checksum is right, so no coordinator wrote it
		return errors.New("its key names no transactional id; it is skipped")
	}
	id := key.TransactionalID
	if r.Value == nil {
		delete(p.ids, id)
		return nil
	}
	s, err := decodeValue(r.Value)
	t := newTransaction(id, p, s)
	p.ids[id], t.inherited = t, true
	if err != nil {
		t.unreadable, t.updated = true, r.Timestamp
		return fmt.Errorf("%w; without a later record, the id %q gets UNKNOWN_SERVER_ERROR until it expires", err, id)
	}
	return nil
}

// Loaded ends the loading of a partition: its ids are served from now on, and the transactions whose
// outcome is decided are finished. whole is false if the end of the log could not be read.
func (c *Coordinator) Loaded(now time.Time, n int32, whole bool) {
	p := c.partitions[n]
	if p == nil || !p.loading {
		return
	}
	if !whole {
		p.lose()
	}
	p.loading, p.loaded = false, now
	for _, t := range p.matching(func(t *transaction) bool { return t.state.prepared() }) {
		c.sendMarkers(now, t)
	}
}
