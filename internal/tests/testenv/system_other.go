//go:build !unix

package testenv

import (
	"math"
	"net"
	"os"
	"syscall"
	"testing"
)

// These signals do not exist here; only the embedded ZooKeeper obeys them.
const sigStop, sigCont syscall.Signal = -1, -2

func canBind(port int) bool {
	l, err := net.ListenTCP("tcp", &net.TCPAddr{IP: net.IPv4(127, 0, 0, 1), Port: port})
	return err == nil && l.Close() == nil
}

// FillPipe skips the test.
func FillPipe(t testing.TB, _ *os.File) { t.Skip("needs a nonblocking pipe") }

// PeakMemory returns NaN, since the system does not report it.
func PeakMemory(*os.ProcessState) float64 { return math.NaN() }
