package cli

import (
	"html"
	"io"
	"net/http"
	"path/filepath"
	"regexp"
	"strings"
	"testing"

	"github.com/zkcontroller/zkcontroller/internal/tests/testenv"
	"github.com/zkcontroller/zkcontroller/internal/tests/treetest"
	"github.com/zkcontroller/zkcontroller/zktest"
)

var (
	replayLink = regexp.MustCompile(`<a id="replay-start" href="(.*?)"`)
	firstStep  = regexp.MustCompile(`<p id="says"[^>]*>(.*?)</p>`)
)

// firstReplay runs dev, and returns the sentence that begins the replay which its first page offers.
func firstReplay(t *testing.T, args ...string) (sentence, admin string) {
	t.Helper()
	lines, end := runDev(t, args...)
	t.Cleanup(func() { end() })
	admin = nextMatch(t, lines, `^Admin +(\S+)`)
	nextMatch(t, lines, "^Ready")
	find := func(path string, pattern *regexp.Regexp) string {
		var page []byte
		testenv.Eventually(t, "the dashboard to read the cluster", func() bool {
			resp, err := http.Get("http://" + admin + path)
			if err != nil {
				t.Fatal(err)
			}
			defer resp.Body.Close()
			page, _ = io.ReadAll(resp.Body)
			return !strings.Contains(string(page), "Reading the cluster")
		})
		found := pattern.FindSubmatch(page)
		if found == nil {
			t.Fatalf("%s has no replay:\n%s", path, page)
		}
		return html.UnescapeString(string(found[1]))
	}
	return find(find("/", replayLink), firstStep), admin
}

func TestFirstReplayBeginsWithTheWatcher(t *testing.T) {
	for _, profile := range []string{"2.6", "3.9"} {
		says, admin := firstReplay(t, "--profile", profile, "--topic", "orders:3:2")
		if !strings.HasPrefix(says, "The watcher on /brokers/topics fires") {
			t.Errorf("%s: the first step is: %s", profile, says)
		}
		if shown := printedBy(t, "timeline", "show", "--admin", admin); strings.Count(shown, "NewPartition -> OnlinePartition") != 3 {
			t.Errorf("%s: when dev is ready, the timeline has:\n%s", profile, shown)
		}
	}
}

func TestWrittenTopicHasItsSettingsAndRacks(t *testing.T) {
	lines, end := runDev(t, "--brokers", "4", "--racks", "a,a,b,b", "--topic", "orders:8:2:retention.ms=60000")
	defer end()
	bootstrap := nextMatch(t, lines, `^Brokers +(\S+)`)
	nextMatch(t, lines, "^Ready")
	described := printedBy(t, "topics", "describe", "orders", "--bootstrap-server", bootstrap)
	acrossRacks := regexp.MustCompile(`(?m)^orders +\d +\d +0 +([12],[34]|[34],[12]) `)
	if len(acrossRacks.FindAllString(described, -1)) != 8 || !strings.Contains(described, "retention.ms=60000") {
		t.Error(described)
	}
}

func TestWrittenTopicIsRefusedLikeARequestedOne(t *testing.T) {
	for _, topics := range []string{"a.b,a_b", "t:1:1:remote.storage.enable=true"} {
		args := []string{"dev", "--profile", "3.9", "--topic", topics}
		written, requested := run(t.Context(), args, io.Discard), run(t.Context(), append(args, "-o", "json"), io.Discard)
		if written == nil || requested == nil || written.Error() != requested.Error() {
			t.Errorf("%s: %v, but by request: %v", topics, written, requested)
		}
	}
}

func TestProgramsAndLargeTopicsKeepTheRequest(t *testing.T) {
	for name, args := range map[string][]string{
		"large":     {"--topic", "large:101:1"},
		"event log": {"--topic", "t", "--event-log", filepath.Join(t.TempDir(), "events.jsonl")},
		"external":  {"--topic", "t", "--zookeeper", zktest.StartZooKeeper(t).Connect()},
		"load":      {"--topic", "t", "--load", savedTree(t, treetest.Healthy().Tree)},
	} {
		if says, _ := firstReplay(t, args...); !strings.Contains(says, "takes its CreateTopics request") {
			t.Errorf("%s: the first step is: %s", name, says)
		}
	}
	c, _ := devWithRoutes(t, "--topic", "t")
	if shown := printedBy(t, "timeline", "show", "--admin", c.admin); !strings.Contains(shown, "CreateTopics") {
		t.Errorf("with -o json, the timeline has:\n%s", shown)
	}
}
