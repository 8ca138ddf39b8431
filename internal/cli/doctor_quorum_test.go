package cli

import (
	"io"
	"strings"
	"testing"

	"github.com/zkcontroller/zkcontroller/internal/cli/cmdutil"
	"github.com/zkcontroller/zkcontroller/internal/tests/testenv"
)

// memberWithoutQuorum behaves as Apache ZooKeeper does then: it answers srvr with one line, and ends every other connection.
func memberWithoutQuorum(t *testing.T) string {
	l := doctorListener(t)
	go func() {
		for {
			conn, err := l.Accept()
			if err != nil {
				return
			}
			var word [4]byte
			if _, err := io.ReadFull(conn, word[:]); err == nil && string(word[:]) == "srvr" {
				_, _ = io.WriteString(conn, "This ZooKeeper instance is not currently serving requests\n")
			}
			conn.Close()
		}
	}()
	return l.Addr().String()
}

func wantNoQuorum(t *testing.T, address string) {
	t.Helper()
	f := wantDiagnosis(t, "unreachable; zookeeper-no-quorum servers", address, "--timeout=1s").Findings[0]
	if !strings.Contains(f.Says, "1 of 3") || f.Remedy[0].Do != "restart no broker" {
		t.Errorf("%+v", f)
	}
}

func TestZooKeeperWithoutAQuorum(t *testing.T) {
	t.Parallel()
	var down []string
	for range 2 {
		l := doctorListener(t)
		defer l.Close()
		down = append(down, l.Addr().String()) // they accept connections, and never answer
	}
	wantNoQuorum(t, strings.Join(down, ",")+","+memberWithoutQuorum(t))
	wantDiagnosis(t, "unreachable", strings.Join(down, ","), "--timeout=100ms") // the address may be wrong
}

func TestDoctorNamesTheNextStepIfNoServerAnswers(t *testing.T) {
	t.Parallel()
	const step = "If ZooKeeper is down, restart no broker"
	silent := doctorListener(t).Addr().String()
	_, err := callDoctor(t.Context(), "--zookeeper", silent, "--timeout=100ms")
	if cmdutil.ExitCode(err) != 3 || !strings.Contains(err.Error(), step) {
		t.Errorf("exit code %d: %v", cmdutil.ExitCode(err), err)
	}
	// Here the finding zookeeper-no-quorum has the steps.
	_, err = callDoctor(t.Context(), "--zookeeper", silent+","+memberWithoutQuorum(t), "--timeout=1s")
	if cmdutil.ExitCode(err) != 3 || strings.Contains(err.Error(), step) {
		t.Errorf("with a server that answers, exit code %d: %v", cmdutil.ExitCode(err), err)
	}
}

func TestApacheEnsembleWithoutAQuorum(t *testing.T) {
	e := testenv.Ensemble(t)
	e.AwaitAll()
	e.Servers[0].Stop()
	e.Servers[1].Stop()
	testenv.Eventually(t, "the last server stops serving", func() bool { return e.Mode(2) == "" })
	wantNoQuorum(t, e.Connect())
}
