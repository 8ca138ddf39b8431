package durability

import (
	"slices"
	"strings"
	"testing"
)

// Each broken promise of a copy has its complaint. Transaction 0 was aborted, 1 copied records 0
// and 1, and 2, whose end is unknown, record 2.
func TestCopyCheck(t *testing.T) {
	// output returns rows from pairs of a record's and a transaction's number.
	output := func(pairs ...int) (out []Copied) {
		for pair := range slices.Chunk(pairs, 2) {
			out = append(out, Copied{At{Position{0, int64(2 * len(out))}, Record{0, pair[0]}}, pair[1]})
		}
		return out
	}
	put := func(h *CopyHistory, pairs ...int) {
		h.Seen = map[int32][]Copied{0: output(pairs...)}
		h.Logs = map[int32]map[int32][]Copied{Reading: {0: output(pairs...)}, 1: {0: output(pairs...)}, 2: {}}
	}
	for _, test := range []struct {
		name   string
		change func(h *CopyHistory)
		want   string // the kinds of all complaints
	}{
		{"as it should be", func(*CopyHistory) {}, ""},
		{"an unconfirmed transaction may be missing", func(h *CopyHistory) { h.Transactions = append(h.Transactions, Transaction{Unknown, 2}) }, ""},
		{"a record is missing", func(h *CopyHistory) { put(h, 0, 1, 1, 1) }, "lost"},
		{"copied twice", func(h *CopyHistory) { h.Transactions[2].Records = 2; put(h, 0, 1, 1, 1, 1, 2, 2, 2) }, "twice"},
		{"out of order", func(h *CopyHistory) { put(h, 0, 1, 2, 2, 1, 1) }, "order"},
		{"not of the input", func(h *CopyHistory) { put(h, 0, 1, 1, 1, 2, 2, 3, 2) }, "unsent"},
		{"of no transaction", func(h *CopyHistory) { put(h, 0, 1, 1, 1, 2, 2, 2, -1) }, "unsent"},
		{"aborted but visible", func(h *CopyHistory) { put(h, 0, 1, 1, 1, 2, 0) }, "aborted"},
		{"half visible", func(h *CopyHistory) { h.Transactions[2].Records = 2 }, "torn"},
		{"committed but invisible", func(h *CopyHistory) { h.Transactions[0].Outcome = Committed }, "torn"},
		{"an offset behind", func(h *CopyHistory) { h.Offsets[0] = 2 }, "offset"},
		{"the reader saw more", func(h *CopyHistory) { h.Seen[0] = output(0, 0, 0, 1, 1, 1, 2, 2) }, "reader"},
		{"the reader saw less", func(h *CopyHistory) { h.Seen[0] = output(0, 1, 1, 1) }, "reader"},
		{"a replica shows more", func(h *CopyHistory) { h.Logs[1][0] = output(0, 1, 1, 1, 2, 2, 2, 0) }, "replica"},
	} {
		h := &CopyHistory{Input: []int{3}, Offsets: map[int32]int64{0: 3}, Transactions: []Transaction{{Aborted, 1}, {Committed, 2}, {Unknown, 1}}}
		put(h, 0, 1, 1, 1, 2, 2)
		test.change(h)
		var kinds []string
		for _, line := range h.Check() {
			kind, _, _ := strings.Cut(line, ":")
			kinds = append(kinds, kind)
		}
		if strings.Join(kinds, " ") != test.want {
			t.Errorf("%s: Check gives %q, want %q", test.name, h.Check(), test.want)
		}
	}
}
