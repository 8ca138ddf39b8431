//go:build linux || darwin

package brokerport

import "syscall"

// diskSpace returns the size of the file system that holds path, and how much of it an ordinary
// user may still fill. Both are -1 if they are unknown.
func diskSpace(path string) (total, usable int64) {
	var fs syscall.Statfs_t
	if syscall.Statfs(path, &fs) != nil {
		return -1, -1
	}
	return int64(fs.Blocks) * int64(fs.Bsize), int64(fs.Bavail) * int64(fs.Bsize)
}
