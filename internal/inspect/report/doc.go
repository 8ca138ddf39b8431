// Package report has what the reports of doctor, rehearse and reassign generate
// have in common: the header, findings with their remedies, and the exit word
// (spec/operator.md §0.2 and §0.3). JSON fields and the names of findings are
// only ever added.
package report
