package zkclient_test

import (
	"testing"

	"github.com/zkcontroller/zkcontroller/listeners"
	"github.com/zkcontroller/zkcontroller/zkpaths"
)

func TestOnlyAReadThatDisprovesAReportEndsIt(t *testing.T) {
	t.Parallel()
	config := zkpaths.TopicConfigPath("t")
	get := func(path string) zkpaths.Read { return zkpaths.Read{Op: zkpaths.GetData, Path: path} }
	for _, tc := range []struct {
		name     string
		reported string
		read     zkpaths.Read
		answer   zkpaths.Node
		ends     bool
	}{
		{"repaired", config, get(config), holding(`{"version":1,"config":{}}`), true},
		// This answer has no payload, and an empty configuration would be usable.
		{"only its existence is read", config, zkpaths.Read{Op: zkpaths.Exists, Path: config}, found, false},
		{"a child is no longer listed", child, listeners.ISRNotifications.Read(), found, true},
		{"a child is still listed", child, listeners.ISRNotifications.Read(), zkpaths.Node{Children: []string{"a"}}, false},
	} {
		t.Run(tc.name, func(t *testing.T) {
			f := newFixture(denied, tc.answer) // the failure of another read in the batch must not matter
			f.report(tc.reported)
			if _, err := f.Read(t.Context(), reads{get("/other"), tc.read}); err != nil {
				t.Fatal(err)
			}
			if ends := !f.Damage.Any(); ends != tc.ends {
				t.Errorf("the report ends: %t, want %t", ends, tc.ends)
			}
		})
	}
}
