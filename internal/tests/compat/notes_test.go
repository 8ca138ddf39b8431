package compat

import (
	"fmt"
	"path/filepath"
	"regexp"
	"strings"
	"testing"
)

const deletionNotes = "/admin/zkcontroller_delete_replicas"

func devOnFolder(t *testing.T, dir, zk string) string {
	return "dev --brokers 2 --profile 3.9 --data-dir " + dir + " --listen " + zk + " --config " + brokerConfig(t, "")
}

// TestDeletionNotes opens folders of "dev" in which a reassignment has removed a replica from a broker that did not answer.
// The note of that replica must be understood, and finally removed. Whether the returning broker
// deletes its replica is the controller's decision, and no part of the format.
func TestDeletionNotes(t *testing.T) {
	t.Parallel()
	for _, path := range samples(t, "notes.zip") {
		t.Run(releaseOf(path), func(t *testing.T) {
			t.Parallel()
			const note, damaged = deletionNotes + "/" + topic, deletionNotes + "/other"
			dir := unpack(t, path)
			t.Run("add a damaged note", func(t *testing.T) {
				zk := freeAddress(t)
				start(t, "zookeeper --data-dir "+dir+" --listen "+zk)
				awaitOutput(t, "zk ls "+deletionNotes+" --zookeeper "+zk, topic)
				awaitOutput(t, "zk create "+damaged+" {} --force --zookeeper "+zk, "")
			})
			var log strings.Builder
			t.Run("serve", func(t *testing.T) {
				zk := freeAddress(t)
				start(t, devOnFolder(t, dir, zk)+" --log-level info", &log) // by default, dev logs problems only until it is ready
				readBack(t, zk)
				eventually(t, func() error {
					if out, code := run(t, "zk ls /admin --zookeeper "+zk); code != 0 || strings.Contains(out, filepath.Base(deletionNotes)) {
						return fmt.Errorf("zk ls /admin: exit code %d; want 0 and no notes in:\n%s", code, out)
					}
					return nil
				})
			})
			// A damaged note is removed too, so only the log tells them apart.
			for znode, want := range map[string]bool{note: false, damaged: true} {
				if got := regexp.MustCompile(znode + ".* cannot be used").MatchString(log.String()); got != want {
					t.Errorf("%s is reported as unusable: %t, want %t", znode, got, want)
				}
			}
		})
	}
}
