//go:build unix && !linux

package filelock

var system locker = &processLocks{}
