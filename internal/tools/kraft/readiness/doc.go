// Package readiness finds what would stop or spoil a migration to KRaft with Kafka
// 3.9 (docs/kraft.md#3-check-and-rehearse). It reads a tree, the servers' properties files
// and their log directories, and never writes. Settings that running brokers describe
// become files too (running.go), so a rule has only one kind of input.
//
// A rule that lacks its input says so in Report.NotChecked. Rules see secrets, so
// they never quote a payload or a decoder's error about one, and pass keys and the
// values of files through shown.
package readiness
