package defaults

// groupCases are the ways in which a group comes to read. In each, the record that is written after the wait
// must arrive. Members that start at the log's end have read nothing before, so most have no commit to start from.
var groupCases = []struct {
	name string
	play func(s stage, orders *probe)
}{
	{"one-member", func(s stage, orders *probe) {
		only := s.join("a")
		s.awaitReading("a", 1)
		orders.expect("first", only)
	}},
	{"second-group", func(s stage, orders *probe) {
		s.join("a")
		s.awaitReading("a", 1)
		second := s.join("b")
		s.awaitReading("b", 1)
		orders.expect("first", second)
	}},
	{"two-groups-at-once", func(s stage, orders *probe) {
		s.join("a")
		second := s.join("b")
		s.awaitReading("b", 1)
		orders.expect("first", second)
	}},
	{"second-member", func(s stage, orders *probe) {
		first := s.join("a")
		s.awaitReading("a", 1)
		second := s.join("a")
		s.awaitReading("a", 2)
		orders.expect("first", first, second)
	}},
	{"member-leaves", func(s stage, orders *probe) {
		first, second := s.join("a"), s.join("a")
		s.awaitReading("a", 2)
		second.close()
		s.awaitReading("a", 1)
		orders.expect("first", first)
	}},
}
