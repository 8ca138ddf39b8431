package windows

import (
	"bufio"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"
	"unsafe"

	"golang.org/x/sys/windows"

	"github.com/zkcontroller/zkcontroller/internal/base/shell"
)

const programName = "my zkcontroller.exe" // it needs quotes

func TestPrintedCommands(t *testing.T) {
	if os.Getenv("TEST_BINARY") == "" {
		t.Skip("set TEST_BINARY to a built zkcontroller.exe")
	}
	data, err := os.ReadFile(os.Getenv("TEST_BINARY"))
	must(t, err)
	program := filepath.Join(t.TempDir(), programName)
	must(t, os.WriteFile(program, data, 0o755))

	for name, syntax := range map[string]shell.Shell{"cmd": shell.Cmd, "powershell": shell.WindowsPowerShell, "pwsh": shell.PowerShell} {
		t.Run(name, func(t *testing.T) {
			if _, err := exec.LookPath(name); err != nil {
				t.Skip(err)
			}
			const payload = `{"team":"R&D","ids":[1,2]}`
			call := syntax.Program(program)
			lines := startDev(t, script(t, name, call+" dev --secure"))
			lines = append(lines, call+" zk create /pasted --yes "+syntax.Quote(payload)+" > created.txt", call+" zk get --raw /pasted")
			out, err := script(t, name, lines...).Output()
			t.Logf("%s\n%s", strings.Join(lines, "\n"), out)
			must(t, err)
			for _, want := range []string{"orders  created", "LEADER", "broker 2 killed", "broker 2 started", payload} {
				if !strings.Contains(string(out), want) {
					t.Errorf("the output lacks %s", want)
				}
			}
		})
	}
}

// script returns a command that runs the lines in the named shell.
func script(t *testing.T, name string, lines ...string) *exec.Cmd {
	file, args := "lines.ps1", []string{"-NoProfile", "-ExecutionPolicy", "RemoteSigned", "-File"}
	if name == "cmd" {
		file, args = "lines.cmd", []string{"/d", "/q", "/c"}
	}
	cmd := exec.Command(name, append(args, file)...)
	cmd.Dir, cmd.Stderr = t.TempDir(), t.Output()
	tmp := filepath.Join(cmd.Dir, "my files") // for the credentials, whose folder dev prints
	must(t, os.Mkdir(tmp, 0o755))
	cmd.Env = append(os.Environ(), "TMP="+tmp)
	must(t, os.WriteFile(filepath.Join(cmd.Dir, file), []byte(strings.Join(lines, "\r\n")+"\r\n"), 0o644))
	return cmd
}

// startDev waits until dev is ready, and returns those of its suggested commands that end by themselves.
func startDev(t *testing.T, cmd *exec.Cmd) (commands []string) {
	stdout, err := cmd.StdoutPipe()
	must(t, err)
	must(t, cmd.Start())
	t.Cleanup(func() {
		killChildren(t, cmd.Process.Pid)
		_ = cmd.Wait() // reports the kill
	})
	suggesting := false
	for lines := bufio.NewScanner(stdout); lines.Scan(); {
		switch line := lines.Text(); {
		case strings.Contains(line, "Ready"):
			return commands
		case !strings.HasPrefix(line, "  "):
			suggesting = line == "Try in another terminal:"
		case suggesting && !strings.HasSuffix(line, "--watch"):
			commands = append(commands, line)
		}
	}
	t.Fatal("dev ended before it was ready")
	return nil
}

// killChildren ends the dev that a shell has started. Killing the shell would leave it running.
func killChildren(t *testing.T, parent int) {
	snapshot, err := windows.CreateToolhelp32Snapshot(windows.TH32CS_SNAPPROCESS, 0)
	must(t, err)
	defer windows.CloseHandle(snapshot)
	var entry windows.ProcessEntry32
	entry.Size = uint32(unsafe.Sizeof(entry))
	for err = windows.Process32First(snapshot, &entry); err == nil; err = windows.Process32Next(snapshot, &entry) {
		if int(entry.ParentProcessID) == parent && windows.UTF16ToString(entry.ExeFile[:]) == programName {
			child, err := os.FindProcess(int(entry.ProcessID))
			must(t, err)
			must(t, child.Kill())
			must(t, child.Release())
		}
	}
}

func must(t *testing.T, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}
