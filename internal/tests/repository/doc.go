// Package repository tests the source tree as a whole: which package may import which, that every link, path
// and citation has a target, that CI keeps its own rules, and the scripts that need no real server.
//
// A test that uses relative paths calls t.Chdir itself. Go's test cache would not see a change of
// directory in TestMain, and would then watch the wrong files.
package repository
