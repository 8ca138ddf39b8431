package manual

import (
	"context"
	"fmt"
	"testing"

	"github.com/zkcontroller/zkcontroller/internal/tests/testenv"
)

// sandbox has the README's brokers in memory and its controller, which are started more than once on one chroot.
type sandbox struct {
	*Reader
	brokers, controller *testenv.Process
}

// usedSandbox returns a sandbox whose processes have stopped. Broker 1 was the last in sync for orders-0.
func usedSandbox(t *testing.T) *sandbox {
	t.Parallel()
	testenv.DependOnProgram()
	s := &sandbox{Reader: newReader(t)}
	s.Env = append(s.Env, "ZKC_ZOOKEEPER="+testenv.ZooKeeper(t).Addr()+"/sandbox")
	admin := fmt.Sprint(" --admin 127.0.0.1:", testenv.FreePort(t))
	s.startBrokers("--ids 1-3"+admin, "[1,2,3]")
	s.startController("")
	s.succeed(`zkcontroller zk create -y /brokers/topics/orders '{"version":1,"partitions":{"0":[1,2]}}'`)
	s.awaitState(`"leader":1`)
	s.succeed("zkcontroller fault kill 2" + admin)
	s.awaitState(`"isr":[1]`)
	s.brokers.Kill()
	s.controller.Stop(testenv.Patience)
	s.awaitRegistered("[]")
	return s
}

func (s *sandbox) serve(args string) *testenv.Process {
	return testenv.Start(s, args, s.shell(context.Background(), "/bin/sh", "exec zkcontroller "+args))
}

func (s *sandbox) startBrokers(flags, ids string) {
	s.brokers = s.serve("broker --set zookeeper.session.timeout.ms=4000 --set controlled.shutdown.enable=false " + flags)
	s.awaitRegistered(ids)
}

func (s *sandbox) startController(flags string) {
	s.controller = s.serve("run --broker-id 1000 --listener PLAINTEXT://127.0.0.1:0 " + flags)
	s.controller.AwaitMatch(`(msg=ready)`)
}

func (s *sandbox) awaitRegistered(ids string) {
	s.awaitOutput("echo [$(zkcontroller zk ls /brokers/ids | paste -sd, -)]", ids)
}

func (s *sandbox) awaitState(field string) {
	s.awaitOutput("zkcontroller zk get --raw /brokers/topics/orders/partitions/0/state", "... "+field+" ...")
}

func TestSandboxStartsAgainWithoutErrors(t *testing.T) {
	s := usedSandbox(t)
	s.startBrokers("--ids 1-3", "[1,2,3]")
	s.startController("")
	s.controller.AwaitMatch(`(partitions start empty)`)
	s.awaitState(`"isr":[1,2]`)
	s.succeed(`zkcontroller zk create -y /admin/reassign_partitions '{"version":1,"partitions":[{"topic":"orders","partition":0,"replicas":[3,2]}]}'`)
	s.awaitState(`"leader":3`)
	if s.controller.Printed("level=error") {
		t.Errorf("the controller logs an error:\n%s", s.controller.Output())
	}
}

// Broker 2 may have records, so the guard waits for it. A broker in memory has no folder that the user could create.
func TestLogNamesTheWayOutOfASandboxWithFewerBrokers(t *testing.T) {
	s := usedSandbox(t)
	s.startBrokers("--ids 1,3 --force", "[1,3]")
	s.startController("")
	flag := s.controller.AwaitMatch(`partitions stay offline.* restart this controller with (--[a-z=-]+)`)
	s.awaitState(`"leader":-1`)
	s.controller.Stop(testenv.Patience)
	s.startController(flag)
	s.awaitState(`"leader":1`)
}
