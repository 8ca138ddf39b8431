// Package cases runs executable specifications against the controller: field cases in JSON, and, in its
// tests, the scripts of testdata/scenarios. Both use package sim, so they exercise the real controller
// and codecs on one goroutine in virtual time.
//
// A case is checked completely, except for steps that need an unavailable feature; those are
// reported as skipped. Expected values come from the specification. If a result differs, fix the
// code instead of recording its output.
package cases
