//go:build !linux

package zkfiles

import "os"

// seekData is negative because SEEK_DATA is not used here: holes are read as zeros.
const seekData = -1

// syncData makes the file's bytes durable.
func syncData(f *os.File) error { return f.Sync() }

func isNoData(error) bool { return false }
