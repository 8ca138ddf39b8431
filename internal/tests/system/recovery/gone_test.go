package recovery

import (
	"os"
	"path/filepath"
	"regexp"
	"strings"
	"testing"

	"github.com/zkcontroller/zkcontroller/internal/tests/system/program"
)

// A broker that has stopped cleanly trusts the indexes in its folders, also in one that comes from a crashed broker.
func TestFolderOfAGoneBrokerOutlastsRetention(t *testing.T) {
	p := startBrokerPair(t, "3.9.1", "log.retention.check.interval.ms=300", "log.initial.task.delay.ms=300")
	p.create("only", "1")
	for range 10 { // enough for entries in the indexes
		p.acknowledge("only", 100)
	}
	p.broker(2).Stop()
	p.broker(1).Kill()

	args := []string{"recover", "build", "--brokers", "1,2", "--gone", "1", "--dry-run", "--zookeeper", p.zk.Addr() + "/rebuilt"}
	for _, b := range p.brokers {
		scan := filepath.Join(t.TempDir(), "scan.json")
		must(t, os.WriteFile(scan, []byte(program.Must(t, "recover", "scan", b.LogDir())), 0o600))
		args = append(args, scan)
	}
	refusal, _ := program.Run(t, args...)
	advice := regexp.MustCompile(`copy these folders .* scan that broker again`).FindString(strings.Join(strings.Fields(refusal), " "))
	if advice == "" {
		t.Fatalf("build does not advise a copy:\n%s", refusal)
	}
	copied := filepath.Join(p.broker(2).LogDir(), "only-0")
	must(t, os.CopyFS(copied, os.DirFS(filepath.Join(p.broker(1).LogDir(), "only-0"))))
	for _, extension := range regexp.MustCompile(`\.\w+`).FindAllString(advice, -1) {
		files, _ := filepath.Glob(filepath.Join(copied, "*"+extension))
		for _, file := range files {
			must(t, os.Remove(file))
		}
	}

	p.rebuild("--gone", "1")
	p.start(2)
	p.awaitStatus("the partition has a leader", program.Status.Healthy)
	p.readAll()
	survivor := &single{clients: p.clients, zk: p.zk, broker: p.broker(2)}
	survivor.alter("only", "retention.ms", "86400000") // build has turned retention off until the settings are restored
	// The check that alter has waited for may not have reached the other logs yet.
	survivor.awaitDeletion(func(canary string) { survivor.create(canary, "retention.bytes=1") }, func(string) {})
	if start := survivor.start("only"); start > 0 {
		t.Errorf("retention has deleted %d records", start)
	}
}
