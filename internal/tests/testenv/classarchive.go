package testenv

import (
	"os"
	"path/filepath"
	"testing"
)

// ArchiveClasses makes later starts of ZooKeeper and of these releases of Kafka cheaper, for tests that start
// hundreds. Each runs once, and its JVM saves the loaded classes beside the jars. A JVM that cannot use such an
// archive starts without it.
func ArchiveClasses(t *testing.T, releases ...string) {
	t.Helper()
	for _, release := range releases {
		KafkaJars(t, release)
		if len(archiveFlags(release)) > 0 {
			continue
		}
		zkFlags, keepZK := newArchive(t, ZKJars())
		z := ZooKeeper(t, On(Apache), func(c *zkConfig) { c.props = zkFlags })
		k, err := newKafka(FreePort(t), t.TempDir(), z.Addr(), release, nil)
		if err != nil {
			t.Fatal(err)
		}
		var keep func()
		k.flags, keep = newArchive(t, release)
		if err := k.Start(); err != nil {
			t.Fatal(err)
		}
		k.Stop()
		z.Stop()
		keepZK()
		keep()
	}
}

func archiveOf(set string) string { return filepath.Join(JarsDir(), set+".jsa") }

// archiveFlags returns the JVM's flags for the archive of a set of jars, if there is one.
func archiveFlags(set string) []string {
	if _, err := os.Stat(archiveOf(set)); err != nil {
		return nil
	}
	return []string{"-XX:SharedArchiveFile=" + archiveOf(set)}
}

// newArchive returns the flags with which a JVM writes an archive when it exits. Others see it only after keep.
func newArchive(t *testing.T, set string) (flags []string, keep func()) {
	if len(archiveFlags(set)) > 0 {
		return nil, func() {}
	}
	draft := archiveOf(set) + ".new"
	return []string{"-XX:ArchiveClassesAtExit=" + draft}, func() {
		if err := os.Rename(draft, archiveOf(set)); err != nil {
			t.Logf("servers of %s start without an archive of their classes: %v", set, err)
		}
	}
}
