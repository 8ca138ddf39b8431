// Package report has what the reports of doctor, rehearse and reassign generate
// have in common: the header, findings with their remedies, and the exit word
// (docs/formats.md). JSON fields and the names of findings are
// only ever added.
package report
