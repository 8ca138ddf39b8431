package durability

import (
	"maps"
	"slices"
	"strconv"
	"strings"
)

// Outcome is what a copier knows about the end of one of its transactions.
type Outcome uint8

// The outcomes.
const (
	Unknown   Outcome = iota // a commit was sent, or may have been, and not confirmed
	Committed                // the commit was confirmed
	Aborted                  // no commit was sent, or its sender had been fenced
)

// Transaction is one attempt to copy some records.
type Transaction struct {
	Outcome Outcome
	Records int
}

// Copied is a record of the output topic. Its Producer is the input partition.
type Copied struct {
	At
	Transaction int // index in CopyHistory.Transactions
}

// CopyHistory is what happened while an input topic was copied. All reads are read_committed.
type CopyHistory struct {
	Input        []int // by partition: the number of records
	Transactions []Transaction
	Offsets      map[int32]int64    // the group's final offsets in the input
	Seen         map[int32][]Copied // by output partition: what a reader got that ran all the time
	// Logs holds the final output by broker id (or Reading) and partition, in offset order.
	Logs map[int32]map[int32][]Copied
}

// Check returns one line for each violation, or nil. The kinds are:
//   - lost: an input record has no copy;
//   - twice: it has more than one;
//   - order: of one input partition, a later record precedes an earlier one;
//   - unsent: a record that is no copy;
//   - aborted: a record of an aborted transaction is visible;
//   - torn: a transaction is visible in part, or a committed one is not at all;
//   - offset: the group's offset is not the end of its partition;
//   - reader: the reader that ran during the faults got other records than the final log has;
//   - replica: so does a reader of one replica.
func (h *CopyHistory) Check() []string {
	c := &complaints{count: map[string]int{}}
	log := h.Logs[Reading]
	copies, visible := h.checkOutput(c, log)
	for p, n := range h.Input {
		for i := range n {
			if _, ok := copies[Record{p, i}]; !ok {
				c.add("lost", "%s has no copy", Record{p, i})
			}
		}
		if got := h.Offsets[int32(p)]; got != int64(n) {
			c.add("offset", "the group is at %d in partition %d, which ends at %d", got, p, n)
		}
	}
	for i, t := range h.Transactions {
		switch n := visible[i]; {
		case t.Outcome == Aborted && n > 0:
			c.add("aborted", "transaction %d shows %d records", i, n)
		case n != t.Records && (n > 0 || t.Outcome == Committed):
			c.add("torn", "transaction %d shows %d of its %d records", i, n, t.Records)
		}
	}
	for _, p := range slices.Sorted(maps.Keys(log)) {
		if where := difference(h.Seen[p], log[p]); where != "" {
			c.add("reader", "partition %d: %s", p, where)
		}
		for _, broker := range slices.Sorted(maps.Keys(h.Logs)) {
			if replica, ok := h.Logs[broker][p]; ok {
				if where := difference(replica, log[p]); where != "" {
					c.add("replica", "broker %d, partition %d: %s", broker, p, where)
				}
			}
		}
	}
	return c.all()
}

// checkOutput looks for foreign records, duplicates and reordering. It returns where each input
// record is, and how many records each transaction shows.
func (h *CopyHistory) checkOutput(c *complaints, log map[int32][]Copied) (copies map[Record]Copied, visible map[int]int) {
	copies, visible = map[Record]Copied{}, map[int]int{}
	within := func(i, n int) bool { return i >= 0 && i < n }
	for _, p := range slices.Sorted(maps.Keys(log)) {
		last := map[int]int{} // by input partition
		for _, row := range log[p] {
			if !within(row.Producer, len(h.Input)) || !within(row.N, h.Input[row.Producer]) || !within(row.Transaction, len(h.Transactions)) {
				c.add("unsent", "%s", row)
				continue
			}
			visible[row.Transaction]++
			if first, twice := copies[row.Record]; twice {
				c.add("twice", "%s, and at %s by transaction %d", row, first.Position, first.Transaction)
				continue
			}
			copies[row.Record] = row
			if before, ok := last[row.Producer]; ok && row.N < before {
				c.add("order", "%s stands behind record %d", row, before)
			}
			last[row.Producer] = row.N
		}
	}
	return copies, visible
}

// String names the record, its place and its transaction.
func (c Copied) String() string {
	return c.At.String() + " by transaction " + strconv.Itoa(c.Transaction)
}

// copied decodes a record of the output topic, whose padding is the number of its transaction.
func copied(partition int32, offset int64, value []byte) Copied {
	text := string(value)
	n, err := strconv.Atoi(text[strings.LastIndexByte(text, '/')+1:])
	if err != nil {
		n = -1
	}
	return Copied{at(partition, offset, value), n}
}
