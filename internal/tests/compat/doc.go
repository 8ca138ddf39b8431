// Package compat tests that programs, scripts and data made for the last release
// still work. released_test.go uses every exported name of the release, and
// testdata holds what the released binary printed and stored.
//
// When a test here fails or does not compile, restore what was changed; do not edit
// the recordings. After a new release, add to them with
//
//	go test ./internal/tests/compat -record=NAME -tree=CHECKOUT
package compat
