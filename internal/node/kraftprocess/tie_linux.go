package kraftprocess

import (
	"os/exec"
	"syscall"
)

// startTied starts a child that dies with this process. It has its own process
// group, so that Ctrl-C reaches only us. Call release once the child has ended.
func startTied(cmd *exec.Cmd) (release func(), err error) {
	cmd.SysProcAttr = &syscall.SysProcAttr{Setpgid: true, Pdeathsig: syscall.SIGKILL}
	return func() {}, cmd.Start()
}
