package wire

import (
	"net"
	"testing"
	"time"
)

// TestFaultsAreToldOnce: a host that does the same over and over fills no log.
func TestFaultsAreToldOnce(t *testing.T) {
	var f faults
	now := time.Unix(0, 0)
	from := func(ip byte, port int) net.Addr { return &net.TCPAddr{IP: net.IPv4(10, 0, 0, ip), Port: port} }
	logged := 0
	for i := range 1000 {
		if _, report := f.note(from(1, 1000+i), &clientError{"no", 1, 2, nil}, now); report {
			logged++
		}
	}
	if logged != 1 {
		t.Errorf("1000 times the same from one host: logged %d times", logged)
	}
	for _, c := range []*clientError{{"no", 1, 3, nil}, {"other", 1, 2, nil}} {
		if _, report := f.note(from(1, 1), c, now); !report {
			t.Errorf("another fault of that host is not logged: %+v", c)
		}
	}
	if _, report := f.note(from(2, 1), &clientError{"no", 1, 2, nil}, now); !report {
		t.Error("the same fault of another host is not logged")
	}
	now = now.Add(faultPause)
	if more, report := f.note(from(1, 1), &clientError{"no", 1, 2, nil}, now); !report || more != 999 {
		t.Errorf("a minute later: logged %v, %d more", report, more)
	}
	logged = 0
	for i := range 60_000 {
		if _, report := f.note(from(1, 1), &clientError{"no", int16(i), int16(i >> 8), nil}, now); report {
			logged++
		}
	}
	if logged > 2*maxFaults || len(f.logged) > maxFaults {
		t.Errorf("many kinds of fault at once: %d logged, %d remembered", logged, len(f.logged))
	}
}
