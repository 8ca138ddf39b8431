// Package sharedcluster tests what lets tests share one fixture: each call returns when its effect can be
// seen, and a reset leaves nothing behind. It has only tests.
package sharedcluster
