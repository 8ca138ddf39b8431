// Command cases runs the field cases, which are executable specifications in JSON, against the controller.
// It uses package sim, so the real controller and codecs run on one goroutine in virtual time.
//
//	go run ./internal/tests/cases run testdata/cases
//
// A case is checked completely, except for steps that need an unavailable feature; those are
// reported as skipped. Expected values come from the specification. If a result differs, fix the
// code instead of recording its output.
package main
