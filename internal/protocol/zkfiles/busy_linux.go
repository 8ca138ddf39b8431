package zkfiles

import (
	"fmt"
	"os"
	"path/filepath"
	"strconv"
	"strings"

	"github.com/zkcontroller/zkcontroller/internal/base/propfile"
	"github.com/zkcontroller/zkcontroller/internal/base/userfile"
)

// otherWriter describes another process that uses the folder, or returns "". Apache's
// server takes no lock, and two servers would corrupt the data. It misses processes that
// it may not inspect.
func otherWriter(dir string) string {
	dir, err := filepath.EvalSymlinks(dir)
	if err != nil {
		return ""
	}
	if dir, err = filepath.Abs(dir); err != nil {
		return ""
	}
	procs, _ := filepath.Glob("/proc/[0-9]*")
	for _, proc := range procs {
		pid := filepath.Base(proc)
		if pid != strconv.Itoa(os.Getpid()) && (serves(proc, dir) || writes(proc, dir)) {
			return fmt.Sprintf("process %s (%s)", pid, commandName(pid))
		}
	}
	return ""
}

// writes reports whether a process has a log of the folder open for writing.
func writes(proc, dir string) bool {
	fds, _ := filepath.Glob(proc + "/fd/*")
	for _, fd := range fds {
		target, err := os.Readlink(fd)
		if err == nil && filepath.Dir(target) == dir && strings.HasPrefix(filepath.Base(target), logPrefix+".") && forWriting(filepath.Base(proc), filepath.Base(fd)) {
			return true
		}
	}
	return false
}

// serves reports whether a process is an Apache ZooKeeper server on the folder, going by
// its command line: such a server opens no log before the first write.
func serves(proc, dir string) bool {
	line, err := os.ReadFile(proc + "/cmdline")
	_, args, java := strings.Cut(string(line), "\x00org.apache.zookeeper.server.")
	class, args, _ := strings.Cut(strings.TrimRight(args, "\x00"), "\x00")
	if err != nil || !java || !strings.HasSuffix(class, "Main") { // the other classes are tools
		return false
	}
	cwd, err := os.Readlink(proc + "/cwd")
	if err != nil {
		return false
	}
	isIt := func(path string) bool {
		if !filepath.IsAbs(path) {
			path = filepath.Join(cwd, path)
		}
		path, err := filepath.EvalSymlinks(filepath.Join(path, versionFolder))
		return err == nil && path == dir
	}
	for arg := range strings.SplitSeq(args, "\x00") {
		if isIt(arg) {
			return true
		}
		if !filepath.IsAbs(arg) {
			arg = filepath.Join(cwd, arg)
		}
		var cfg map[string]string // empty if the argument is not a configuration file
		if text, err := userfile.Read(arg, userfile.Settings); err == nil {
			cfg, _ = propfile.Parse(text) // as Latin-1, like that server
		}
		for _, key := range []string{"dataDir", "dataLogDir"} {
			if path, ok := cfg[key]; ok && isIt(propfile.Trim(path)) {
				return true
			}
		}
	}
	return false
}

// forWriting reports whether a descriptor of a process may write.
func forWriting(pid, fd string) bool {
	info, err := os.ReadFile(filepath.Join("/proc", pid, "fdinfo", fd))
	if err != nil {
		return false
	}
	for line := range strings.Lines(string(info)) {
		if octal, ok := strings.CutPrefix(line, "flags:"); ok {
			flags, err := strconv.ParseInt(strings.TrimSpace(octal), 8, 64)
			return err == nil && flags&int64(os.O_WRONLY|os.O_RDWR) != 0
		}
	}
	return false
}

func commandName(pid string) string {
	name, err := os.ReadFile(filepath.Join("/proc", pid, "comm"))
	if err != nil {
		return "unknown"
	}
	return strings.TrimSpace(string(name))
}
