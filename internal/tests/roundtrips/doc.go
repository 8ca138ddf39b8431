// Package roundtrips pins the number of sequential ZooKeeper round trips of each kind of controller event. On an
// ensemble they decide how long an event takes, and their number does not depend on the machine. It contains only
// tests.
//
// A real controller and its zkstore session reach the embedded ZooKeeper through a relay, inside testing/synctest.
// The relay holds all requests until every goroutine is blocked. It then forwards them and delivers their replies,
// which is one round trip, however many requests and connections took part. Round trips take no time, and brokers
// answer at once.
//
// The counts are in counts_test.go. If one changes, the test lists the requests of each round trip. To see them
// for any row:
//
//	go test ./internal/tests/roundtrips -v -run 'TestRoundTrips/controlled_shutdown/10$'
package roundtrips
