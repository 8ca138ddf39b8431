// Package incidents checks that a cluster gets through a whole incident at least as well under "run" as under
// Kafka's own controller. It has only tests.
//
// A script is a set-up and a list of steps. Some are written, in testdata/scripts.yaml, and the others are generated
// from seeds. play_test.go has the steps, and outcome_test.go what is compared.
//
//   - TestBesideKafka plays a script twice, on real brokers and an Apache ensemble. The gate plays one script.
//     "make incidents" plays all, and also compares the times to recover.
//   - TestOnEmulatedBrokers plays the scripts in virtual time, against the outcomes under Kafka's controller in
//     testdata/kafka.json. After a change to a script, renew them with "make incidents ONLY=NAME RECORD=true".
//
// Under Kafka's controller there is no "run" to start or stop. A step that would move the role to it or away from
// it deletes /controller instead, so that both plays have a change of controller at that moment.
package incidents
