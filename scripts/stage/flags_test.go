package main

import (
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"
)

// Go reuses a compiled package only if the flags are equal. These builds can start without make,
// so they cannot inherit its flags, and one that differs compiles for minutes.
func TestBuildsUseMakefileFlags(t *testing.T) {
	compilerFlag := regexp.MustCompile(`-(trimpath|gcflags|asmflags|tags|buildmode|pgo)[^\s"]*`)
	want := strings.Fields(matchingLines(t, "Makefile", `^BUILD_FLAGS = `)[0])[2:]
	for file, command := range map[string]string{
		"Dockerfile":                     `go build`,
		"bench/against.sh":               `build .*/cmd/zkcontroller`,
		"bench/million.sh":               `build .*/cmd/zkcontroller`,
		"bench/pair.sh":                  `build .*/cmd/zkcontroller`,
		"bench/zookeeper.sh":             `build .*/cmd/zkcontroller`,
		"scripts/go-image.sh":            `list .*-export`,
		"scripts/stage/program.go":       `"build"`,
		"wrappers/java/build.sh":         `run .*/scripts/stage`,
		"wrappers/python/hatch_build.py": `"run".*/scripts/stage`,
	} {
		t.Run(file, func(t *testing.T) {
			for _, line := range matchingLines(t, file, command) {
				if got := compilerFlag.FindAllString(line, -1); !slices.Equal(got, want) {
					t.Errorf("flags %q, but the Makefile has %q:\n%s", got, want, line)
				}
			}
			matchingLines(t, file, `CGO_ENABLED\W+0`)
		})
	}
}

// matchingLines returns the lines of a file of the repository that match, and fails if there are none.
func matchingLines(t *testing.T, file, pattern string) []string {
	t.Helper()
	text, err := os.ReadFile(filepath.Join("..", "..", file))
	if err != nil {
		t.Fatal(err)
	}
	lines := regexp.MustCompile(`(?m)^.*`+pattern+`.*$`).FindAllString(string(text), -1)
	if len(lines) == 0 {
		t.Fatalf("no line of %s matches %s", file, pattern)
	}
	return lines
}
