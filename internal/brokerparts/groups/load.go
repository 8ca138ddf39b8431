package groups

import (
	"encoding/binary"
	"errors"
	"fmt"
	"maps"
	"slices"
	"strings"
	"time"

	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/zkcontroller/zkcontroller/internal/brokerparts/commitlog"
	"github.com/zkcontroller/zkcontroller/internal/brokerparts/consumergroup"
	"github.com/zkcontroller/zkcontroller/kafka"
)

// loader rebuilds groups and offsets from the log of a partition.
type loader struct {
	groups    map[string]*group
	offsets   map[groupPartition]offset
	open      map[int64]map[groupPartition]offset // transactions neither committed nor aborted, by producer
	consumers *consumergroup.Loader               // nil while that protocol is off
}

type groupPartition struct {
	group string
	tp    kafka.TopicPartition
}

func newLoader() *loader {
	return &loader{groups: map[string]*group{}, offsets: map[groupPartition]offset{}, open: map[int64]map[groupPartition]offset{}}
}

// maxErrors limits the errors that one Load reports.
const maxErrors = 10

// batches replays the batches in src. It skips unreadable ones and stops at an invalid header.
func (l *loader) batches(src []byte) error {
	var errs []error
	failed := func(err error) {
		if len(errs) < maxErrors {
			errs = append(errs, err)
		}
	}
	for b, err := range commitlog.Batches(src) {
		if err != nil {
			failed(err)
			continue
		}
		l.batch(b, failed)
	}
	return errors.Join(errs...)
}

func (l *loader) batch(b commitlog.Batch, failed func(error)) {
	if !b.CheckCRC() {
		failed(fmt.Errorf("the batch at offset %d has a wrong checksum", b.BaseOffset()))
		return
	}
	records, err := b.Records()
	if err != nil {
		failed(fmt.Errorf("the batch at offset %d: %w", b.BaseOffset(), err))
		return
	}
	offsets := l.offsets
	if b.Transactional() {
		if offsets = l.open[b.ProducerID()]; offsets == nil {
			offsets = map[groupPartition]offset{}
			l.open[b.ProducerID()] = offsets
		}
	}
	for _, r := range records {
		if b.Control() {
			err = l.marker(b.ProducerID(), r.Key)
		} else {
			err = l.record(r, offsets)
		}
		if err != nil {
			failed(fmt.Errorf("the record at offset %d: %w", r.Offset, err))
		}
	}
}

// marker ends a producer's transaction.
func (l *loader) marker(producer int64, key []byte) error {
	if len(key) < 4 {
		return errors.New("the transaction's marker cannot be read")
	}
	const commit = 1
	if binary.BigEndian.Uint16(key[2:]) == commit {
		for at, o := range l.open[producer] {
			// The commit that comes later in the log wins.
			if have, ok := l.offsets[at]; !ok || have.precedes(o) {
				l.offsets[at] = o
			}
		}
	}
	delete(l.open, producer)
	return nil
}

func (l *loader) record(r commitlog.Record, offsets map[groupPartition]offset) error {
	if len(r.Key) < 2 {
		return errors.New("it has no key")
	}
	switch version := int16(binary.BigEndian.Uint16(r.Key)); version {
	case 0, offsetKeyVersion:
		var k kmsg.OffsetCommitKey
		if err := k.ReadFrom(r.Key); err != nil {
			return fmt.Errorf("the key of an offset: %w", err)
		}
		at := groupPartition{k.Group, kafka.TopicPartition{Topic: k.Topic, Partition: k.Partition}}
		if r.Value == nil {
			for _, pending := range l.open { // they are deleted too, whatever their transactions come to
				delete(pending, at)
			}
			delete(offsets, at)
			return nil
		}
		o, err := readOffset(r.Value)
		if err != nil {
			return fmt.Errorf("the offset of group %q in %s: %w", at.group, at.tp, err)
		}
		o.at = r.Offset
		offsets[at] = o
	case groupKeyVersion:
		var k kmsg.GroupMetadataKey
		if err := k.ReadFrom(r.Key); err != nil {
			return fmt.Errorf("the key of a group: %w", err)
		}
		if r.Value == nil {
			delete(l.groups, k.Group)
			return nil
		}
		g, err := readGroup(k.Group, r.Value)
		if err != nil {
			return fmt.Errorf("group %q: %w", k.Group, err)
		}
		l.groups[k.Group] = g
		if l.consumers != nil {
			l.consumers.Forget(k.Group)
		}
	default:
		return l.consumerRecord(r)
	}
	return nil
}

// consumerRecord replays a record of a newer protocol. If a group has records of both protocols, because the
// tombstones of one were lost, the last record decides.
func (l *loader) consumerRecord(r commitlog.Record) error {
	if l.consumers == nil {
		return nil
	}
	id, err := l.consumers.Load(consumergroup.Record{Key: r.Key, Value: r.Value})
	if id != "" {
		delete(l.groups, id)
	}
	return err
}

// finish returns the loaded groups, sorted by id. Offsets without a group record come from
// standalone consumers and yield an Empty group.
func (l *loader) finish(p *partition, now time.Time) []*group {
	named := func(id string) *group {
		if l.groups[id] == nil {
			l.groups[id] = newGroup(p, id, now)
		}
		return l.groups[id]
	}
	for _, g := range l.groups {
		g.partition = p
	}
	if l.consumers != nil {
		for id, loaded := range l.consumers.Finish(now) {
			// The log's end may be above the high watermark.
			named(id).consumer = &consumerGroup{Group: loaded, unconfirmed: true, told: consumerStates[loaded.State()]}
		}
	}
	for at, o := range l.offsets {
		named(at.group).offsets[at.tp] = o
	}
	for producer, offsets := range l.open {
		for at, o := range offsets {
			named(at.group).addTxnOffset(at.tp, txnOffset{producer, o})
		}
	}
	groups := slices.Collect(maps.Values(l.groups))
	slices.SortFunc(groups, func(a, b *group) int { return strings.Compare(a.id, b.id) })
	return groups
}
