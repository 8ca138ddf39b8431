package recovery

import (
	"errors"
	"io/fs"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"github.com/zkcontroller/zkcontroller/internal/inspect/logscan"
)

// The commands copy the folders that lose records and no others, from the right log directory.
func TestCopies(t *testing.T) {
	for _, revision := range []int{logscan.Revision, 0} {
		scans := scansOf("1 w-0 0..400 hw=400", "2 w-0 0..150 own=100 hw=100", "1 t-0 0..15 e0@0 e1@10", "1 t-1 0..9 e0@0", "1 t-2 20..25 e1@20", "1 u-0 0..9 e0@0",
			"2 t-0 0..18 e0@0", "2 t-1 0..5 e0@0", "2 t-2 0..5 e0@0", "2 u-0 0..9 e0@0", "2 u-0.a-delete delete", "2 v-0 0..5 damaged")
		s := scans[slices.IndexFunc(scans, func(s *logscan.Scan) bool { return s.Broker == 2 })]
		want := []string{"t-0", "t-2", "u-0", "u-0.a-delete", "v-0", "w-0"}
		ignore := []string{"u@2"}
		if s.Revision = revision; revision == 0 {
			ignore = append(ignore, "t:0@2", "w@2")
		}
		s.LogDirs = []string{filepath.Join(t.TempDir(), "it's $HOME"), t.TempDir()}
		s.Replicas[1].LogDir = 1
		for _, name := range append([]string{"t-1"}, want...) {
			dir := filepath.Join(s.LogDirs[0], name)
			if name == "t-0" {
				dir = filepath.Join(s.LogDirs[1], name)
			}
			must(0, errors.Join(os.MkdirAll(dir, 0o700), os.WriteFile(filepath.Join(dir, "0.log"), []byte(name), 0o600)))
		}
		copies := rebuilt(t, must(combine(scans, ignore)), nil).Copies
		if len(copies) != 1 || copies[0].Broker != 2 {
			t.Fatalf("%+v", copies)
		}
		run := func(save string) error {
			sh := exec.Command("/bin/sh", "-ec", strings.Join(copies[0].Commands, "\n"))
			sh.Env = []string{"PATH=/bin:/usr/bin", "SAVE=" + save}
			return sh.Run()
		}
		save := t.TempDir()
		if run("") == nil {
			t.Error("the commands run without SAVE")
		}
		must(0, run(save))
		// A second run completes a copy that was cut short, and keeps the others.
		cut := must(filepath.Glob(filepath.Join(save, "*", "t-2")))[0]
		must(0, errors.Join(os.Truncate(filepath.Join(cut, "0.log"), 1), os.Rename(cut, cut+".part"), os.Truncate(filepath.Join(s.LogDirs[1], "t-0", "0.log"), 0)))
		must(0, run(save))
		var got []string
		for _, name := range must(fs.Glob(os.DirFS(save), "broker-2-*/*/0.log")) {
			got = append(got, string(must(os.ReadFile(filepath.Join(save, name)))))
		}
		if !slices.Equal(got, want) {
			t.Errorf("revision %d: %q have copied %q, want %q", revision, copies[0].Commands, got, want)
		}
	}
}

// A log was truncated and written again, and its broker stopped before the next checkpoint.
func TestOutdatedStartCheckpoint(t *testing.T) {
	open := func(ignore ...string) *Disks {
		scans := scansOf("1,2 t-0 0..4 e2@0")
		r := &scans[slices.IndexFunc(scans, func(s *logscan.Scan) bool { return s.Broker == 1 })].Replicas[0]
		r.Start, r.End, r.HighWatermark = 6, 6, 6
		return must(combine(scans, ignore))
	}
	_, err := Build(open(), Options{})
	if obstacles, _ := errors.AsType[Undecided](err); len(obstacles) != 1 || obstacles[0].Choices[0].Flags[1] != "t@1" {
		t.Errorf("%+v", obstacles)
	}
	if copies := rebuilt(t, open("t@2"), nil).Copies; len(copies) != 2 {
		t.Errorf("both folders lose their records: %+v", copies)
	}
}

func TestUnknownFilesNeedADecision(t *testing.T) {
	open := func(patterns ...string) (*Result, error) {
		scans := scansOf("1 t-0 0..5", "1 t-0.a-stray stray", "1 t-0.bak[ foreign", "1 t-0.a-future future", "1 t-1.a-future future", "1 empty foreign")
		scans[0].Unknown = []logscan.Unknown{{Name: "*.tierstate", Path: "/data/t-0/0.tierstate", Count: 3}}
		d := must(combine(scans, nil))
		if err := d.Disregard(patterns); err != nil {
			return nil, err
		}
		return Build(d, Options{Brokers: d.brokers, Partitions: map[string]int32{"t": 1}})
	}
	_, err := open()
	wantError(t, err, "/data/t-0/0.tierstate on broker 1 (and 2 like it)")
	obstacles, _ := errors.AsType[Undecided](err)
	var names []string
	for _, o := range obstacles {
		names = append(names, o.Choices[len(o.Choices)-1].Flags[1])
	}
	if !slices.Equal(names, []string{"*-future", "*-stray", "*.tierstate", "t-0.bak["}) {
		t.Fatalf("the flags are %q", names)
	}
	if got := must(open(names...)).String(); !strings.Contains(got, "lost: by --disregard, t-1.a-future on broker 1, t-0.a-stray on broker 1, /data") {
		t.Error(got)
	}
	_, err = open("*.tier")
	wantError(t, err, "--disregard *.tier matches nothing")
}
