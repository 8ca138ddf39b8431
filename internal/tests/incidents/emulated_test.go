package incidents

import (
	"testing"
	"testing/synctest"
)

func TestOnEmulatedBrokers(t *testing.T) {
	recorded := recordings(t)
	scripts := append(writtenScripts(t), generatedScripts(1, recordedSeeds)...)
	for _, s := range scripts {
		t.Run(s.Name, func(t *testing.T) {
			t.Parallel()
			theirs := recorded[s.Name]
			if theirs.Script != s.digest() {
				t.Fatalf("%s has no outcome of this script; run: make incidents ONLY=%s RECORD=true", recordingsFile, s.Name)
			}
			synctest.Test(t, func(t *testing.T) {
				ours := perform(t, s, newEmulatedSite(t, s), true)
				// The time is virtual, so it has only the controller's own pauses and timeouts.
				for _, way := range append(ours.worseThan(theirs.outcome, s), ours.slowerThan(theirs.outcome)...) {
					t.Error(way)
				}
			})
		})
	}
}
