package testenv

import (
	"fmt"
	"net"
	"os"
	"sync"
	"testing"
)

// The ports are below the ephemeral range, so that no outgoing connection takes one while its
// server starts or restarts. The tests of go-zookeeper pick from 10000 to 16010 without looking.
const firstPort, portCount = 16_100, 2_900

var reserved struct {
	sync.Mutex
	tried   int
	sockets []net.PacketConn // kept open until the process ends
}

// FreePort returns an unused TCP port of 127.0.0.1 that no other test gets while this process
// lives. It reserves the number by binding the UDP port of the same number, which works across
// processes, checkouts and users, and leaves nothing behind.
func FreePort() (int, error) {
	reserved.Lock()
	defer reserved.Unlock()
	for range portCount {
		// Processes start in different places only so that the search is short.
		port := firstPort + (os.Getpid()*101+reserved.tried)%portCount
		reserved.tried++
		socket, err := net.ListenPacket("udp", fmt.Sprintf("127.0.0.1:%d", port))
		if err != nil {
			continue
		}
		if !canBind(port) {
			socket.Close()
			continue
		}
		reserved.sockets = append(reserved.sockets, socket)
		return port, nil
	}
	return 0, fmt.Errorf("find a free port: none from %d to %d", firstPort, firstPort+portCount-1)
}

// FreePorts reserves n ports in a row as FreePort does, and returns the first.
func FreePorts(t testing.TB, n int) (first int) {
	t.Helper()
	for length := 0; length < n; length++ {
		port, err := FreePort()
		if err != nil {
			t.Fatal(err)
		}
		if port != first+length {
			first, length = port, 0
		}
	}
	return first
}
