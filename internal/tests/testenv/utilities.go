package testenv

import (
	"fmt"
	"os"
	"path/filepath"
	"testing"
)

// utilities are the POSIX programs that tests of shell commands may use. Like the /bin/sh that
// make itself needs, they count as part of the operating system.
var utilities = []string{"cat", "cp", "env", "find", "grep", "head", "ls", "mkdir", "mv", "rm", "sed", "sh", "sleep", "tr", "true"}

// RunWithUtilities runs the tests with the utilities of /bin and /usr/bin at the end of the PATH,
// and nothing else from there. It returns their exit code.
func RunWithUtilities(m *testing.M) int {
	restoreSignalsForChildren()
	ClearSettings()
	dir, err := os.MkdirTemp("", "utilities")
	if err == nil {
		defer os.RemoveAll(dir)
		err = linkUtilities(dir)
	}
	if err != nil {
		fmt.Fprintln(os.Stderr, err)
		return 1
	}
	return m.Run()
}

func linkUtilities(dir string) error {
	for _, name := range utilities {
		for _, path := range []string{"/bin/" + name, "/usr/bin/" + name} {
			if _, err := os.Stat(path); err != nil {
				continue
			}
			if err := os.Symlink(path, filepath.Join(dir, name)); err != nil {
				return err
			}
			break
		}
	}
	return os.Setenv("PATH", os.Getenv("PATH")+string(os.PathListSeparator)+dir)
}
