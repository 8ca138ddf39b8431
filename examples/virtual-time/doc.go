// Package virtualtime has tests that use three Kafka clients on the virtual time of testing/synctest.
// docs/libraries.md explains them. Run them with
//
//	go test -C examples/virtual-time -tags synctests
package virtualtime
