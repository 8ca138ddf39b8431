package brokerport

import (
	"github.com/zkcontroller/zkcontroller/internal/rules/quota"
	"github.com/zkcontroller/zkcontroller/internal/rules/quota/throttling"
)

// chargeFetch counts a consumer's response against its quotas, and reports whether rows must be
// withheld. That leaves the session as it was, so the next response has all that this one lacks.
// As in Kafka, the size is that before a conversion to an older format.
func chargeFetch(bill *throttling.Bill, resp *fetchResponse, fc fetchContext, rows []fetchedRow) (withhold bool) {
	if bill == nil {
		return false
	}
	size := 0
	if bill.Limits(quota.Fetch) {
		size = fetchSize(resp.version, resp.committed, fc, rows)
	}
	delay, withhold := bill.ChargeFetch(size)
	resp.throttle = int32(delay.Milliseconds())
	return withhold
}

// fetchSize returns the size of the response that rows would make, with its correlation id.
func fetchSize(version int16, committed bool, fc fetchContext, rows []fetchedRow) int {
	if fc.session != nil {
		rows = fc.session.unsent(rows)
	}
	own, inserts := (&fetchResponse{version: version, committed: committed, rows: rows}).AppendScattered(nil)
	size := 4 + len(own)
	for _, in := range inserts {
		for _, records := range in.Bytes {
			size += len(records)
		}
	}
	return size
}

// unsent returns the rows that settle would keep, without recording them as sent.
func (f *session) unsent(rows []fetchedRow) []fetchedRow {
	f.mu.Lock()
	defer f.mu.Unlock()
	var out []fetchedRow
	for _, a := range rows {
		if have := f.rows[a.row.rowKey]; have == nil || a.note(new(*have)) {
			out = append(out, a)
		}
	}
	return out
}
