package main

import (
	"bytes"
	"cmp"
	"debug/buildinfo"
	"fmt"
	"io"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"runtime"
	"slices"
	"strings"
)

const mainPackage = "./cmd/zkcontroller"

// unknownVersion stands for Go's "(devel)", which neither pip nor Maven accepts.
const unknownVersion = "v0.0.0+devel"

var licenseName = regexp.MustCompile(`(?i)^(licen[cs]e|notice|copying)`)

func stageProgram(dir, target string) error {
	goos, goarch, _ := strings.Cut(target, "/")
	env := append(os.Environ(), "CGO_ENABLED=0", "GOOS="+goos, "GOARCH="+goarch)
	dir, err := filepath.Abs(dir)
	if err != nil {
		return err
	}
	program := filepath.Join(dir, "zkcontroller")
	if goos == "windows" {
		program += ".exe"
	}
	// With the Makefile's flags, Go reuses the packages that make has compiled.
	build := []string{"build", "-trimpath", "-gcflags=all=-dwarf=false", "-ldflags=-s -w", "-o", program, mainPackage}
	if _, err := output(env, goCommand(), build...); err != nil {
		return err
	}
	files := map[string][]byte{}
	if files["THIRD_PARTY_LICENSES"], err = linkedLicenses(env); err != nil {
		return err
	}
	for _, name := range []string{"LICENSE", "NOTICE"} {
		if files[name], err = os.ReadFile(name); err != nil {
			return err
		}
	}
	for name, text := range files {
		if err := os.WriteFile(filepath.Join(dir, name), text, 0o644); err != nil {
			return err
		}
	}
	version, err := versionOf(program, goos == runtime.GOOS && goarch == runtime.GOARCH)
	if err != nil {
		return err
	}
	_, err = fmt.Println(version)
	return err
}

// versionOf asks the program if it can run here, because only it knows the version of a source archive.
func versionOf(program string, runsHere bool) (string, error) {
	var version string
	if runsHere {
		out, err := output(nil, program, "version")
		if err != nil {
			return "", err
		}
		version, _, _ = strings.Cut(strings.TrimPrefix(out, "zkcontroller "), " ")
	} else {
		info, err := buildinfo.ReadFile(program)
		if err != nil {
			return "", err
		}
		version = info.Main.Version
	}
	if !strings.HasPrefix(version, "v") {
		return unknownVersion, nil
	}
	return version, nil
}

// linkedLicenses returns the licenses of Go and of each module that is linked into the program.
func linkedLicenses(env []string) ([]byte, error) {
	goroot, err := output(env, goCommand(), "env", "GOROOT")
	if err != nil {
		return nil, err
	}
	list, err := output(env, goCommand(), "list", "-deps", "-f", "{{with .Module}}{{if not .Main}}{{.Path}} {{.Dir}}{{end}}{{end}}", mainPackage)
	if err != nil {
		return nil, err
	}
	modules := slices.Compact(slices.Sorted(strings.SplitSeq(list, "\n")))
	return licenseSections(goroot, modules, os.Getenv("REQUIRE_LICENSES") != "", os.Stderr)
}

// licenseSections takes each module as "PATH DIR". Unless licenses are required, a missing one
// is only a warning, so that users can install for themselves with any distribution's Go.
func licenseSections(goroot string, modules []string, required bool, warnings io.Writer) ([]byte, error) {
	var all bytes.Buffer
	for _, line := range append([]string{"Go " + goroot}, modules...) {
		module, dir, _ := strings.Cut(line, " ")
		text, err := licensesIn(dir)
		if err != nil {
			return nil, err
		}
		if len(text) == 0 && module == "Go" {
			// Homebrew keeps it beside GOROOT. Elsewhere that folder may hold another project's license.
			if beside, _ := licensesIn(filepath.Dir(dir)); bytes.Contains(beside, []byte("The Go Authors")) {
				text = beside
			}
		}
		if len(bytes.TrimSpace(text)) == 0 {
			missing := fmt.Sprintf("found no license of %s in %s", module, dir)
			if module == "Go" {
				missing += " (the Go of https://go.dev/dl/ has one)"
			}
			if required {
				return nil, fmt.Errorf("%s; packages must include it", missing)
			}
			fmt.Fprintf(warnings, "stage: warning: %s; do not distribute this build\n", missing)
			text = []byte("The build found no license file.\n")
		}
		fmt.Fprintf(&all, "\n==== %s ====\n\n%s", module, text)
	}
	return all.Bytes(), nil
}

func licensesIn(dir string) ([]byte, error) {
	entries, err := os.ReadDir(dir)
	if err != nil {
		return nil, err
	}
	var all []byte
	for _, entry := range entries {
		if entry.IsDir() || !licenseName.MatchString(entry.Name()) {
			continue
		}
		text, err := os.ReadFile(filepath.Join(dir, entry.Name()))
		if err != nil {
			return nil, err
		}
		all = append(all, text...)
	}
	return all, nil
}

func goCommand() string { return cmp.Or(os.Getenv("GO"), "go") }

func output(env []string, name string, args ...string) (string, error) {
	cmd := exec.Command(name, args...)
	cmd.Env, cmd.Stderr = env, os.Stderr
	out, err := cmd.Output()
	if err != nil {
		return "", fmt.Errorf("%s %s: %w", name, args[0], err)
	}
	return strings.TrimSpace(string(out)), nil
}
