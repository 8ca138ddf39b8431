package cli

import (
	"errors"
	"fmt"
	"net"
	"strings"
	"syscall"
	"testing"

	"github.com/zkcontroller/zkcontroller/internal/tests/testenv"
)

func TestSecondFixtureCannotTakeAKilledBrokersPort(t *testing.T) {
	t.Parallel()
	base := testenv.FreePorts(t, 3) // for the first controller, its broker, and the second broker
	first := startFixtureProcess(t, fmt.Sprint("--brokers 1 --port-base ", base))
	printedBy(t, "fault", "kill", "1", "--admin", first.Admin)

	flags := fmt.Sprint("--brokers 1 --port-base ", base+1) // the controller gets the killed broker's port
	second := testenv.Command(t.Context(), installed(t), strings.Fields("dev --fixture "+flags)...)
	var stderr strings.Builder
	second.Stderr = &stderr
	if _, err := second.StdinPipe(); err != nil { // it stays open
		t.Fatal(err)
	}
	if code := startProgram(t, second)(); code != 1 || !strings.Contains(stderr.String(), first.Bootstrap+": bind: address already in use") {
		t.Errorf("exit code %d: %s", code, &stderr)
	}
	if _, err := net.Dial("tcp", first.Bootstrap); !errors.Is(err, syscall.ECONNREFUSED) {
		t.Errorf("dial: %v", err)
	}

	printedBy(t, "fault", "start", "1", "--admin", first.Admin)
	printedBy(t, "topics", "list", "--bootstrap-server", first.Bootstrap)
	printedBy(t, "fault", "kill", "1", "--admin", first.Admin)
	first.end(t)
	startFixtureProcess(t, flags).end(t)
}
