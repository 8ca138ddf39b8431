package pytest

import (
	"os"
	"path/filepath"
	"testing"

	"github.com/zkcontroller/zkcontroller/internal/tests/system/program"
	"github.com/zkcontroller/zkcontroller/internal/tests/testenv"
)

func TestNodeExample(t *testing.T) {
	testenv.Require(t, testenv.Node)
	blocks := examples(t, guide, "js")
	if len(blocks) != 1 {
		t.Fatalf("the page has %d examples, want 1", len(blocks))
	}
	bin := t.TempDir()
	if err := os.Symlink(program.Path, filepath.Join(bin, "zkcontroller")); err != nil {
		t.Fatal(err)
	}
	// Without its last word, our script, this is the command that runs node with kafkajs.
	node := testenv.ClientProgram(t, "kafkajs")
	cmd := inEmptyFolder(t, "orders.test.js", blocks[0], node[0], append(node[1:len(node)-1], "--test", "--test-reporter=tap")...)
	cmd.Env = append(os.Environ(), "PATH="+bin+string(os.PathListSeparator)+os.Getenv("PATH"))
	expect(t, cmd, 0, `(?m)^ *ok 1 - a producer survives`)
}
