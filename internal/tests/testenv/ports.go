package testenv

import (
	"fmt"
	"io"
	"net"
	"os"
	"sync"
	"testing"
)

// The ports are below the ephemeral range, so that no outgoing connection takes one while its
// server starts or restarts. The tests of go-zookeeper pick from 10000 to 16010 without looking.
const firstPort, portCount = 16_100, 2_900

// search makes a process go round the ports, so that one that was just released is given out last.
var search struct {
	sync.Mutex
	tried int
}

// FreePort returns an unused TCP port of 127.0.0.1 that no other test gets until t ends.
func FreePort(t testing.TB) int {
	t.Helper()
	port, reservation, err := reservePort()
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { reservation.Close() })
	return port
}

// FreePorts reserves n ports in a row as FreePort does, and returns the first.
func FreePorts(t testing.TB, n int) (first int) {
	t.Helper()
	for length := 0; length < n; length++ {
		if port := FreePort(t); port != first+length {
			first, length = port, 0
		}
	}
	return first
}

// reservePort reserves an unused TCP port by binding the UDP port of the same number. That works
// across processes, checkouts and users, and leaves nothing behind.
func reservePort() (port int, reservation io.Closer, err error) {
	search.Lock()
	defer search.Unlock()
	for range portCount {
		// Processes start in different places only so that the search is short.
		port := firstPort + (os.Getpid()*101+search.tried)%portCount
		search.tried++
		socket, err := net.ListenPacket("udp", fmt.Sprintf("127.0.0.1:%d", port))
		if err != nil {
			continue
		}
		if canBind(port) {
			return port, socket, nil
		}
		socket.Close()
	}
	return 0, nil, fmt.Errorf("find a free port: none from %d to %d", firstPort, firstPort+portCount-1)
}
