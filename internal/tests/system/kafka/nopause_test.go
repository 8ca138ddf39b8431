package kafka

import (
	"io"
	"log"
	"testing"
	"time"

	"github.com/go-zookeeper/zk"

	"github.com/zkcontroller/zkcontroller/internal/tests/system/nopause"
	"github.com/zkcontroller/zkcontroller/internal/tests/system/program"
	"github.com/zkcontroller/zkcontroller/internal/tests/testenv"
)

// Leaders write their own ISRs with protocol 2.6, and ask the controller with 3.9.
func TestScriptsWithoutPause(t *testing.T) {
	testenv.Require(t, testenv.Java)
	for _, protocol := range []string{"2.6", "3.9"} {
		t.Run(protocol, func(t *testing.T) {
			t.Setenv("ZKC_INTER_BROKER_PROTOCOL_VERSION", protocol)
			t.Setenv("ZKC_REPLICA_FETCH_WAIT_MAX_MS", "20") // a move may have to wait for the last one's fetch
			addr := testenv.ZooKeeper(t, testenv.On(testenv.Apache)).Addr()
			program.StartEmulated(t, addr)
			testenv.Eventually(t, "the brokers are registered", func() bool {
				s, ok := program.StatusOf(t, addr)
				return ok && s.Has(1, 2, 3)
			})
			program.RunController(t, addr, 1000).AwaitMatch(`(elected controller)`)
			runWithoutPause(t, addr, nopause.All)
		})
	}
}

func TestPlansWithoutPauseOnKafka391(t *testing.T) {
	testenv.Require(t, testenv.Kafka)
	addr := testenv.ZooKeeper(t, testenv.On(testenv.Apache)).Addr()
	// A follower backs off if it fetches before the leader knows of the move.
	brokers, _ := startKafkas(t, "3.9.1", addr, 2, map[string]string{"replica.fetch.wait.max.ms": "20", "replica.fetch.backoff.ms": "20"})
	program.RunController(t, addr, 1000, "--take-over")
	awaitController(t, brokers, 1000, 3)
	runWithoutPause(t, addr, nopause.PlanAfterPlan)
}

func runWithoutPause(t *testing.T, addr string, scripts []nopause.Script) {
	const rounds = 100
	conn, _, err := zk.Connect([]string{addr}, 30*time.Second, zk.WithLogger(log.New(io.Discard, "", 0)))
	if err != nil {
		t.Fatal(err)
	}
	defer conn.Close()
	for _, script := range scripts {
		t.Run(script.Name, func(t *testing.T) { script.Run(t, conn, rounds) })
	}
}
