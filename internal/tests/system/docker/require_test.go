package docker

import (
	"context"
	"errors"
	"fmt"
	"os"
	"os/exec"
	"strings"
	"sync"
	"testing"

	"github.com/testcontainers/testcontainers-go"

	"github.com/zkcontroller/zkcontroller/internal/tests/testenv"
)

// reaperImage is Ryuk, which testcontainers starts to remove the containers of a killed test.
const reaperImage = "testcontainers/ryuk:0.14.0"

// printedSkips has the reasons that requireAvailable has printed, as its keys.
var printedSkips sync.Map

// requireAvailable ends the test if err says that something is missing. That is a failure if
// REQUIRE_REAL names docker, and otherwise a skip.
func requireAvailable(t *testing.T, err error) {
	t.Helper()
	if err == nil {
		return
	}
	if testenv.Required(testenv.Docker) {
		t.Fatal(err)
	}
	_, printed := printedSkips.LoadOrStore(err.Error(), true)
	if !printed && !testing.Verbose() { // without -v, go test hides skips
		fmt.Println("skipping tests:", err)
	}
	t.Skip(err)
}

// requireDocker requires a daemon that testcontainers can use, and the given programs.
func requireDocker(t *testing.T, programs ...string) {
	t.Helper()
	if os.Getenv("REQUIRE_REAL") != "" {
		testenv.Require(t, testenv.Docker)
	}
	requireAvailable(t, setUpDocker())
	for _, name := range programs {
		if _, err := exec.LookPath(name); err != nil {
			requireAvailable(t, fmt.Errorf("%s is not on the PATH; install it", name))
		}
	}
}

func requireCompose(t *testing.T) {
	t.Helper()
	requireDocker(t)
	if _, err := exec.LookPath("docker-compose"); err != nil && !hasComposeV2() {
		requireAvailable(t, errors.New("neither docker compose nor docker-compose works; install Compose (on Debian: make deps)"))
	}
}

var hasComposeV2 = sync.OnceValue(func() bool {
	_, err := output("docker", "compose", "version")
	return err == nil
})

// setUpDocker must run before any call of testcontainers, which reads its variables only once.
var setUpDocker = sync.OnceValue(func() error {
	if _, err := output("docker", "version"); err != nil {
		return fmt.Errorf("no Docker daemon answers; install or start Docker: %w", err)
	}
	if os.Getenv("TESTCONTAINERS_RYUK_DISABLED") == "" && pullIfMissing(reaperImage) != nil {
		os.Setenv("TESTCONTAINERS_RYUK_DISABLED", "true")
	}
	// Inside a container, testcontainers would look for published ports at the bridge's gateway.
	// Ours are on loopback only.
	if _, err := os.Stat("/.dockerenv"); err == nil {
		os.Setenv("TESTCONTAINERS_HOST_OVERRIDE", "127.0.0.1")
	}
	if err := pingProvider(); err != nil {
		return fmt.Errorf("testcontainers cannot reach the Docker daemon; set DOCKER_HOST: %w", err)
	}
	return nil
})

func pingProvider() (err error) {
	defer func() { // the provider panics where it finds no socket
		if r := recover(); r != nil {
			err = fmt.Errorf("%v", r)
		}
	}()
	provider, err := testcontainers.ProviderDocker.GetProvider()
	if err != nil {
		return err
	}
	defer provider.Close()
	return provider.Health(context.Background())
}

// output runs a command in the repository's root. An error includes the command's standard error.
func output(name string, args ...string) (string, error) {
	cmd := testenv.Command(context.Background(), name, args...)
	cmd.Dir = testenv.Root()
	out, err := cmd.Output()
	if exit, ok := errors.AsType[*exec.ExitError](err); ok {
		err = fmt.Errorf("%s (%w)", strings.TrimSpace(string(exit.Stderr)), err)
	}
	return strings.TrimSpace(string(out)), err
}
