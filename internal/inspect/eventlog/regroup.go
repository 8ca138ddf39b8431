package eventlog

import "slices"

// regroup rearranges what is left of a recorded event so that its next call has the rows that are asked for. An
// earlier revision made the same reads and writes in more calls. Each path keeps its order, and so gets the answers
// that it got then. If a row is missing, or its call failed, nothing changes and the comparison shows the difference.
//
// rows are those of the read calls, or else of the others.
func regroup[Row any](calls *[]Call, rows []Row, reads bool, asked []Row, pathOf func(Row) string) {
	wanted := map[string][]int{} // the places in asked that have no row yet
	for i, r := range asked {
		wanted[pathOf(r)] = append(wanted[pathOf(r)], i)
	}
	found, missing := make([]Row, len(asked)), len(asked)
	var passed []Row
	var next Call
	left, at := slices.Clone(*calls), 0
	for i := 0; i < len(left) && missing > 0; i++ {
		call := &left[i]
		if call.Error != "" || call.Op == "transact" {
			return
		}
		if (call.Op == "read") != reads {
			continue
		}
		if missing < len(asked) && call.Fence != next.Fence {
			return
		}
		next = *call
		for range next.Rows {
			r := rows[at]
			at++
			if places := wanted[pathOf(r)]; len(places) > 0 {
				found[places[0]], wanted[pathOf(r)] = r, places[1:]
				missing--
				call.Rows--
			} else {
				passed = append(passed, r)
			}
		}
	}
	if missing > 0 || len(asked) == 0 {
		return
	}
	next.Rows = len(asked)
	copy(rows, append(found, passed...))
	*calls = append([]Call{next}, slices.DeleteFunc(left, func(c Call) bool { return c.Rows == 0 })...)
}
