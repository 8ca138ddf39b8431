package recovery

import (
	"fmt"
	"os"
	"regexp"
	"strings"
	"testing"

	"github.com/zkcontroller/zkcontroller/internal/tests/manual"
	"github.com/zkcontroller/zkcontroller/internal/tests/system/program"
	"github.com/zkcontroller/zkcontroller/internal/tests/testenv"
)

// operator pastes the commands of docs/recovery.md into a shell, in a folder of its own.
type operator struct {
	*testing.T
	dir, zk string
}

var shellBlock = regexp.MustCompile("(?ms)^```sh\n(.*?)^```")

// blocks returns the code blocks of the section whose heading begins so, or of the whole page for "".
func (o operator) blocks(heading string) (all []string) {
	o.Helper()
	text := manual.Read(o.T, "docs/recovery.md")
	if heading != "" {
		_, text, _ = strings.Cut(text, "\n## "+heading)
		text, _, _ = strings.Cut(text, "\n## ")
	}
	for _, block := range shellBlock.FindAllStringSubmatch(text, -1) {
		all = append(all, block[1])
	}
	if len(all) == 0 {
		o.Fatalf("no code block under the heading %q", heading)
	}
	return all
}

// try runs the page's code block that contains key. The edits are pairs of the page's text, which
// must be in the block, and what takes its place.
func (o operator) try(key string, edits ...string) (output string, code int) {
	o.Helper()
	for _, block := range o.blocks("") {
		if !strings.Contains(block, key) {
			continue
		}
		for i := 0; i < len(edits); i += 2 {
			if !strings.Contains(block, edits[i]) {
				o.Fatalf("the page no longer has %q in\n%s", edits[i], block)
			}
		}
		return o.shell(strings.NewReplacer(edits...).Replace(block))
	}
	o.Fatalf("the page has no command with %q", key)
	return "", 0
}

func (o operator) shell(script string) (output string, code int) {
	o.Helper()
	cmd := testenv.Command(o.Context(), "sh", "-ec", `zkcontroller() { "$PROGRAM" "$@"; }; `+script)
	cmd.Dir, cmd.Env = o.dir, append(os.Environ(), "PROGRAM="+program.Path, "ZKC_ZOOKEEPER="+o.zk, "LC_ALL=C") // as in many containers
	out, err := cmd.CombinedOutput()
	if cmd.ProcessState == nil {
		o.Fatal(err)
	}
	o.Logf("$ %s%s", script, out)
	return string(out), cmd.ProcessState.ExitCode()
}

// The commands that build prints for the time before the brokers start, and after.
var (
	folderCommands  = regexp.MustCompile(`(?m)^  # broker .*\n(  .*\n)+`)
	reassignCommand = regexp.MustCompile(`(?m)^  printf .* reassign execute .*\n`)
)

// pastePrinted runs the commands of this kind, if the output of build has any.
func (o operator) pastePrinted(commands *regexp.Regexp, output string) {
	o.Helper()
	for _, script := range commands.FindAllString(output, -1) {
		if _, code := o.shell("SAVE=saved\n" + script); code != 0 {
			o.Fatalf("a printed command: exit code %d", code)
		}
	}
}

// paste is try for commands that must succeed.
func (o operator) paste(key string, edits ...string) string {
	o.Helper()
	out, code := o.try(key, edits...)
	if code != 0 {
		o.Fatalf("%s: exit code %d", key, code)
	}
	return out
}

func (o operator) scan(b *broker) (output string, code int) {
	o.Helper()
	return o.try("recover scan", "/var/lib/kafka", strings.Join(b.logDirs(), " "), "broker-1", fmt.Sprint("broker-", b.id))
}

func (o operator) install(m *member) {
	o.Helper()
	o.paste("cp -R", "/data/zookeeper", m.DataDir(), "/logs/zookeeper", m.logDir(), "zookeeper:", fmt.Sprintf("%d:%d", os.Getuid(), os.Getgid()))
}
