package testhook

import (
	"fmt"
	"os"
)

// DiskSpaceVariable has the size and the free bytes, with a space between them, that emulated brokers report for each
// log directory on disk. It is an environment variable so that it also reaches the programs that a test starts.
const DiskSpaceVariable = "TEST_BROKER_DISK_SPACE"

// DiskSpace returns the numbers of DiskSpaceVariable, if that is set.
func DiskSpace() (total, usable int64, ok bool) {
	_, err := fmt.Sscan(os.Getenv(DiskSpaceVariable), &total, &usable)
	return total, usable, err == nil
}
