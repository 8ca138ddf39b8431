// Package incidents checks that a cluster gets through incidents at least as well under "run" as under Kafka's own
// controller, except as docs/differences.md lists. It has only tests.
//
// A script is a set-up and a list of steps (steps_test.go). Some are written, in testdata/scripts.yaml, and the others
// are random walks from a seed (generate_test.go). A script has rounds. Each begins with a healthy cluster and the role
// with "run", and has one or more incidents, which may overlap.
//
//   - TestWrittenIncidents and TestGeneratedIncidents play scripts on emulated brokers, in virtual time.
//   - TestBesideKafka plays them on real brokers and an Apache ensemble. The gate plays one, and "make incidents" all
//     that real servers can play.
//   - guard_test.go plays the scripts and random walks of "run --guard-lost-disks", which need no reference.
//     testdata/guard.yaml also has other scripts that say themselves what they expect.
//
// # Production set-ups
//
// A script may add SASL, an authorizer with many ACLs, the least rights, a control plane listener, a typo in the oldest
// topic's settings (production_test.go), and producers that refresh their metadata (refresh_test.go). These combine, and
// the random walks draw them. The written scripts that show what each can break have "in-production" in their names.
//
// Real brokers read their ACLs through a relay that delays each read. Emulated ones do not read them, but do not serve
// for as long. Unlike Kafka's, they start although a topic has a typo, and send ISR changes to the controller's
// inter-broker listener even if there is a control plane.
//
// # The promises
//
// These hold in every play under "run", whatever the reference does, and a broken one always fails the test:
//
//   - A partition loses no record with acks=all, unless a lost disk held records of it, or it had an unclean election
//     that was allowed or asked for. In later rounds, such a cause explains only the records that were not yet served
//     and replicated again (losses_test.go).
//   - With the guard, a lost disk costs no record that another replica had, unless a reassignment drops that replica
//     while the dead broker is still registered.
//   - Everything heals once all faults are repaired, and "run" keeps the role unless it has a reason to lose it.
//   - A broker that stays registered during a move loses its old folder, and one that is down when the move ends keeps it.
//
// # The comparison
//
// The reference is the same script on the same kind of brokers, which elect a controller among themselves. At the end
// of each round, these are compared (outcome_test.go):
//
//   - each partition's acknowledged records that the leader does not serve, and those that are on no disk;
//   - the longest pause of each partition's writes;
//   - what has not healed, the folders that are left over, and the result of each "check".
//
// A difference counts only if our best play is worse than the worst of the reference, under each broker and with other
// latencies (judge_test.go). If all surviving brokers hang, "run" may take a session timeout and a tick longer. A
// partition may pause for longer where the reference has lost more of its records, and lose records by an unclean
// election that the operator asked for and the reference missed. A random walk may also show the differences that the
// manual states, but only in the round and on the partitions that their cause concerns (stated_test.go).
//
// Any other difference fails a written script or a fixed seed. With -incidents.count above 1, the differing scripts are
// printed, and fail the test only if they are more than 4 % of at least 200 (totals_test.go).
//
// The reference has no "run", so the same trouble hits its own controller (steps_role_test.go). A takeover or a hand-back
// deletes /controller. While "run" is dead or cut off from ZooKeeper, a session that does nothing holds that znode. A
// link between "run" and a broker stands for that broker's connections from and to the controller.
//
// Emulated brokers elect our controller's code, without the rules for a controller that is no broker and without its
// notes of deletions. So only the promises and the real brokers can show a fault in the code that both sides share.
//
// # Commands
//
//	go test -C internal/tests/incidents -run TestGeneratedIncidents -incidents.seed 5000 -incidents.count 300
//	go test ./internal/tests/incidents -run TestGeneratedIncidents -incidents.seed 5017 -incidents.count 1 -incidents.shrink
//	go test ./internal/tests/incidents -run TestWrittenIncidents -incidents.file /path/to/scripts.yaml
//	make incidents ONLY=in-production PAIRS=1
//
// PAIRS limits how often each side plays a script on real brokers. A difference may then be chance.
//
// With -C, go test shows the rate and the differing scripts even if the test passes. A single seed fails with any difference.
// A failure prints its differences and its script, which can be copied to a file. The third command plays such a file with
// the logs of both sides; -incidents.logs adds them to the others. -incidents.self compares the reference with itself.
// A seed fixes the script, but not the order in which goroutines run, so two plays may differ.
package incidents
