package main

import (
	"os"
	"path/filepath"
	"strings"
	"testing"
)

// The events come from the real go command, since their details have changed between releases.
func TestSummaryCountsSkips(t *testing.T) {
	t.Setenv("ZKC_ZOOKEEPER", "127.0.0.1:1") // which tests must not see
	dir := t.TempDir()
	for name, text := range map[string]string{
		"go.mod":           "module m\ngo 1.27\n",
		"empty/a.go":       "package empty\n",
		"broken/a_test.go": "package broken\nvar x int = \"\"\n",
		"a/a_test.go": `package a
import ("os"; "testing")
func TestPasses(t *testing.T)  { t.Log("quiet"); if os.Getenv("ZKC_ZOOKEEPER") != "" { t.Fail() } }
func TestSkips(t *testing.T)   { t.Log("first"); t.Skip("no Java") }
func TestSkipsToo(t *testing.T) { t.Skip("no Java") }
func TestFails(t *testing.T)   { t.Error("got 1") }
func TestCrashes(t *testing.T) { os.Exit(3) }
`,
	} {
		path := filepath.Join(dir, name)
		if err := os.MkdirAll(filepath.Dir(path), 0o755); err != nil {
			t.Fatal(err)
		}
		if err := os.WriteFile(path, []byte(text), 0o644); err != nil {
			t.Fatal(err)
		}
	}
	var out strings.Builder
	results, err := goTest(&out, []string{"-C", dir, "-vet=off", "./..."})
	if err != nil {
		t.Fatal(err)
	}
	const end = `skipped 2: no Java
failed: m/a TestCrashes: did not end
failed: m/a TestFails: got 1
failed: m/broken: failed outside its tests
1 passed, 3 failed, 2 skipped
`
	ok := summarize(&out, merge(results))
	if got := out.String(); ok || !strings.HasSuffix(got, end) || strings.Contains(got, "quiet") ||
		!strings.Contains(got, "a_test.go:6: got 1") || !strings.Contains(got, "cannot use") {
		t.Errorf("ok is %t, output:\n%s", ok, got)
	}

	if results, err = goTest(&out, []string{"-C", dir, "-count=x"}); err != nil || count(results, "fail") != 1 {
		t.Errorf("with a bad flag: %v, %v", results, err)
	}
}

func TestTotalOfAllTiers(t *testing.T) {
	const needsJava = "skip\tp\tTestA\tneeds java: run make test-real, or set REQUIRE_REAL=java\n"
	for _, tc := range []struct{ file, want string }{
		{needsJava + "pass\tp\tTestA\t\npass\tq\tTestA\t\n", "2 passed, 0 failed, 0 skipped\n"},
		{needsJava + "skip\tp\tTestA\ttakes hours\n", "skipped 1: takes hours\n0 passed, 0 failed, 1 skipped\n"},
		{needsJava, "failed: p TestA: no tier ran it; needs java: run make test-real, or set REQUIRE_REAL=java\n0 passed, 1 failed, 0 skipped\n"},
		{"fail\tp\tTestA\tgot 1\npass\tp\tTestA\t\n", "failed: p TestA: got 1\n0 passed, 1 failed, 0 skipped\n"},
		{"fail\tmake\tlint\n", "failed: make lint\n0 passed, 1 failed, 0 skipped\n"},
	} {
		var out strings.Builder
		results := merge(parseResults(tc.file))
		failLeftOut(results)
		if ok := summarize(&out, results); out.String() != tc.want || ok != strings.Contains(tc.want, " 0 failed") {
			t.Errorf("%q: ok is %t, output:\n%s", tc.file, ok, &out)
		}
	}
}

func TestOnlyASampleMayLeaveTestsOut(t *testing.T) {
	file := filepath.Join(t.TempDir(), "results")
	if err := appendResults(file, []result{{"skip", "p", "TestA", "needs java: run make test-real"}}); err != nil {
		t.Fatal(err)
	}
	for flag, want := range map[string]bool{"-total": false, "-total-sample": true} {
		if ok, err := run([]string{flag, file}); ok != want || err != nil {
			t.Errorf("%s: %t, %v", flag, ok, err)
		}
	}
}

func TestEachTestOfASampleMustRun(t *testing.T) {
	results := parseResults("pass\tp\tTestA\nskip\tp\tTestB\nfail\tp\tTestC\npass\tp\tTestDRenamed\n")
	var got []string
	for _, r := range missing([]string{"TestA", "TestB", "TestC", "TestD"}, results) {
		got = append(got, r.status+" "+r.test)
	}
	if want := "fail TestB, fail TestD"; strings.Join(got, ", ") != want {
		t.Errorf("got %q, want %s", got, want)
	}
}
