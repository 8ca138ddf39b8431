package shell

import (
	"os"
	"strings"
	"sync"
	"unsafe"

	"golang.org/x/sys/windows"
)

// Current returns the user's shell. No variable names it, so this is the nearest one among the
// ancestors of the process: the parent may be "go run" or Python.
func Current() Shell { return current() }

var current = sync.OnceValue(func() Shell {
	all := processes()
	for id := uint32(os.Getpid()); ; {
		process, ok := all[id]
		if !ok {
			return WindowsPowerShell // what a new terminal opens
		}
		switch strings.ToLower(windows.UTF16ToString(process.ExeFile[:])) {
		case "cmd.exe":
			return Cmd
		case "pwsh.exe":
			return PowerShell
		case "powershell.exe":
			return WindowsPowerShell
		case "bash.exe", "sh.exe", "zsh.exe":
			return POSIX
		}
		delete(all, id) // ids are reused, so parents can form a cycle
		id = process.ParentProcessID
	}
})

// processes returns the running processes by id, or none if Windows refuses to list them.
func processes() map[uint32]windows.ProcessEntry32 {
	snapshot, err := windows.CreateToolhelp32Snapshot(windows.TH32CS_SNAPPROCESS, 0)
	if err != nil {
		return nil
	}
	defer windows.CloseHandle(snapshot)
	all := map[uint32]windows.ProcessEntry32{}
	var process windows.ProcessEntry32
	process.Size = uint32(unsafe.Sizeof(process))
	for err = windows.Process32First(snapshot, &process); err == nil; err = windows.Process32Next(snapshot, &process) {
		all[process.ProcessID] = process
	}
	return all
}
