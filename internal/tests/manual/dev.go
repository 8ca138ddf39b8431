package manual

import (
	"context"
	"fmt"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"

	"github.com/zkcontroller/zkcontroller/internal/tests/testenv"
)

var startsDev = regexp.MustCompile(`(?m)^(?:make build && bin/)?(zkcontroller dev .*)`)

// NewReader returns a reader in an empty folder, who has the program on the PATH.
func NewReader(t *testing.T, program string) *Reader {
	return &Reader{T: t, Dir: t.TempDir(), Env: append(os.Environ(), "PATH="+filepath.Dir(program)+":"+os.Getenv("PATH")+":/bin:/usr/bin")}
}

// StartDev runs the dev command of a text's first block, and returns the text without that block. The README's
// block also has "make build", which has built the program.
func (r *Reader) StartDev(program, text string) (rest string) {
	first := codeBlock.FindStringSubmatch(text)
	if first == nil {
		r.Fatal("the page starts no cluster")
	}
	command := startsDev.FindStringSubmatch(first[2])
	if command == nil || strings.TrimSpace(first[2]) != command[0] {
		r.Fatalf("the first block must only start a cluster:\n%s", first[2])
	}
	freePorts := strings.NewReplacer("2181", "0", "19090", "0", "9097", "0")
	dev := r.shell(context.Background(), "/bin/sh", "exec "+freePorts.Replace(command[1]))
	dev.Env = append(slices.Clip(dev.Env), "PATH="+filepath.Dir(program)) // so that --open finds no browser
	r.watched = testenv.Start(r, "dev", dev)
	r.watched.AwaitMatch("(Ready in)")
	address := func(label string) string { return r.watched.AwaitMatch(`(?m)^` + label + ` +(\S+)`) }
	pairs := []string{"127.0.0.1:2181", address("ZooKeeper"), "127.0.0.1:9097", address("Admin"), "127.0.0.1:19090", address("Controller")}
	for i, broker := range strings.Split(address("Brokers"), ",") {
		pairs = append(pairs, fmt.Sprint("127.0.0.1:", 19091+i), broker)
	}
	r.Changes = strings.NewReplacer(pairs...)
	r.Dashboard = address("Admin")
	return strings.Replace(text, first[0], "", 1)
}
