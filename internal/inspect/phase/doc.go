// Package phase determines from /controller and /migration how far a migration
// to KRaft has come (spec/kraft-migration.md §1.3).
//
// A KRaft controller in dual write changes /migration twice a second, so some
// phases differ only in whether that node changes. [Of] decides from one reading, as of a
// snapshot; [Read] also watches the node in a live cluster. No clock of another
// host is trusted.
package phase
