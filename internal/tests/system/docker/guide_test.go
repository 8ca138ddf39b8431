package docker

import (
	"strings"
	"testing"

	"github.com/zkcontroller/zkcontroller/internal/tests/manual"
)

func TestControllerGuide(t *testing.T) { followWalks(t, withDocker) }

func TestControllerGuideWithoutDocker(t *testing.T) { followWalks(t, withJava) }

// followWalks runs the guide to the controller and the README's short form of it as printed, each on a new cluster.
func followWalks(t *testing.T, up string) {
	t.Parallel()
	for page, text := range map[string]string{
		manual.ControllerGuide: manual.Read(t, manual.ControllerGuide),
		"README.md":            manual.Section(t, "README.md", manual.ReadmeWalk),
	} {
		t.Run(strings.TrimPrefix(page, "docs/"), func(t *testing.T) {
			t.Parallel()
			p := newProject(t, up, "ZKC_AUTO_LEADER_REBALANCE_ENABLE=false") // it could come before the election that the guide asks for
			r := manual.Reader{T: t, Dir: p.dir, Env: p.env, Changes: insteadOfCompose(up), Dashboard: p.addr("dashboard")}
			r.Follow(page, text)
		})
	}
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
