package kafka

import (
	"fmt"
	"os"
	"regexp"
	"strings"
	"testing"
	"time"

	"github.com/zkcontroller/zkcontroller/internal/tests/system/program"
	"github.com/zkcontroller/zkcontroller/internal/tests/testenv"
)

var (
	consoleBlock = regexp.MustCompile("(?s)```console(\n.*?)```")
	// readOnly matches the commands that may be repeated until the cluster has caught up.
	readOnly = regexp.MustCompile(`^zkcontroller (doctor|rehearse|timeline|snapshot diff|zk get|zk ls)[^|]*$`)
	// varying matches progress lines, times, durations, topic ids, zxids and event numbers.
	varying = regexp.MustCompile(`(?m)^still .*|\d{4}-\d\d-\d\d|\d\d:\d\d:\d\d(\.\d+)?|in [\d.]+ s;|"topic_id": ?"[^"]+"|plan-broker-4-\w+|event\s+\d+`)
)

// TestBadNight runs the commands of docs/bad-night.md, with other ports, and
// compares what they print with the page.
func TestBadNight(t *testing.T) {
	if testing.Short() {
		t.Skip("runs about 30 commands as processes")
	}
	text, err := os.ReadFile("../../../../docs/bad-night.md")
	if err != nil {
		t.Fatal(err)
	}
	page := startClusterOfPage(t, string(text))
	dir, exports, ran := t.TempDir(), "", 0
	for _, block := range consoleBlock.FindAllStringSubmatch(page, -1) {
		for _, step := range strings.Split(block[1], "\n$ ")[1:] {
			command, want, _ := strings.Cut(step, "\n")
			if strings.HasPrefix(command, "export ") {
				exports += command + "\n"
			}
			wantCode := 0
			if strings.Contains(want, "; findings") || strings.Contains(command, "snapshot diff") {
				wantCode = 1
			}
			for deadline := time.Now().Add(patience / 2); ; {
				got, code := runInShell(t, dir, exports+command)
				if code == wantCode && sameOutput(got, want) {
					break
				}
				if !readOnly.MatchString(command) || time.Now().After(deadline) {
					t.Fatalf("$ %s\n%s\nexit code %d, want %d; the page has:\n%s", command, got, code, wantCode, want)
				}
			}
			ran++
		}
	}
	if all := strings.Count(page, "\n$ "); ran == 0 || ran != all {
		t.Errorf("ran %d of the page's %d commands", ran, all)
	}
}

// startClusterOfPage runs the page's dev command on free ports, and returns the page with those ports.
func startClusterOfPage(t *testing.T, page string) string {
	command := regexp.MustCompile("```sh\n(.*)\n```").FindStringSubmatch(page)
	if command == nil {
		t.Fatal("the page starts no cluster")
	}
	argv := []string{"env"}
	for word := range strings.FieldsSeq(command[1]) {
		argv = append(argv, strings.NewReplacer("zkcontroller", program.Path, "2181", "0", "19090", "0", "9097", "0").Replace(word))
	}
	dev := start(t, "dev", argv...)
	testenv.Eventually(t, "dev is ready", func() bool { return strings.Contains(dev.Output(), "Ready in") })
	address := func(label string) string {
		return regexp.MustCompile(`(?m)^` + label + ` +(\S+)`).FindStringSubmatch(dev.Output())[1]
	}
	pairs := []string{"127.0.0.1:2181", address("ZooKeeper"), "127.0.0.1:9097", address("Admin")}
	for i, broker := range strings.Split(address("Brokers"), ",") {
		pairs = append(pairs, fmt.Sprint("127.0.0.1:", 19091+i), broker)
	}
	return strings.NewReplacer(pairs...).Replace(page)
}

// sameOutput compares word by word. In want, "..." matches anything.
func sameOutput(got, want string) bool {
	words := func(s string) string { return strings.Join(strings.Fields(varying.ReplaceAllString(s, "")), " ") }
	pattern := strings.ReplaceAll(regexp.QuoteMeta(words(want)), `\.\.\.`, ".*")
	return regexp.MustCompile("^" + pattern + "$").MatchString(words(got))
}
