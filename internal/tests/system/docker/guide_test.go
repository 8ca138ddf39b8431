package docker

import (
	"strings"
	"testing"

	"github.com/zkcontroller/zkcontroller/internal/tests/manual"
)

func TestControllerGuide(t *testing.T) { followGuide(t, withDocker) }

func TestControllerGuideWithoutDocker(t *testing.T) { followGuide(t, withJava) }

func TestQuickStart(t *testing.T) { followQuickStart(t, withDocker) }

func TestQuickStartWithoutDocker(t *testing.T) { followQuickStart(t, withJava) }

// followGuide runs the guide to the controller as printed.
func followGuide(t *testing.T, up string) {
	t.Parallel()
	p := newProject(t, up, "ZKC_AUTO_LEADER_REBALANCE_ENABLE=false") // it could come before the election that the guide asks for
	r := manual.Reader{T: t, Dir: p.dir, Env: p.env, Changes: insteadOfCompose(up), Dashboard: p.addr("dashboard")}
	byHand := manual.Section(t, manual.ControllerGuide, manual.OwnZooKeeperWalk) // package manual runs it
	r.Follow(manual.ControllerGuide, strings.Replace(manual.Read(t, manual.ControllerGuide), byHand, "", 1))
}

// followQuickStart runs the README's section about Apache ZooKeeper as printed, and then the demo on that server,
// which already holds a live cluster.
func followQuickStart(t *testing.T, up string) {
	t.Parallel()
	const page = "README.md"
	p := newProject(t, up)
	r := manual.Reader{T: t, Dir: p.dir, Env: p.env, Changes: strings.NewReplacer(), Dashboard: p.addr("dashboard")}
	r.Follow(page, manual.Section(t, page, manual.ReadmeWalk))

	p.must(t, "make", "demo", "ZOOKEEPER="+p.addr("zookeeper"))
	if epoch := p.cluster(t, "zkcli", "get", "/controller_epoch"); strings.TrimSpace(epoch) != "1" {
		t.Errorf("the first cluster has the controller epoch %q, want 1", epoch)
	}
	contains(t, "the first cluster's topics", p.cluster(t, "zkcli", "ls", "/brokers/topics"), "[orders]")
}

// insteadOfCompose gives the commands that the manual names for a machine without Compose v2.
func insteadOfCompose(up string) *strings.Replacer {
	const start, end = "docker compose up --detach --wait", "docker compose down --volumes"
	if up == withJava {
		return strings.NewReplacer(start, "make up", end, "make down")
	}
	if hasComposeV2() {
		return strings.NewReplacer()
	}
	const wait = "for n in 1 2 3; do until scripts/cluster.sh status --health --broker $n; do sleep 1; done; done"
	return strings.NewReplacer(start, "docker-compose up --detach && "+wait, end, "docker-compose down --volumes")
}
