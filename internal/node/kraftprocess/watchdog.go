//go:build unix

package kraftprocess

import (
	"fmt"
	"os/exec"
	"syscall"
)

// startWatched is startTied for systems without a parent-death signal. A shell
// reads a pipe that only we hold open, and kills the child if the pipe closes
// before release.
func startWatched(cmd *exec.Cmd) (release func(), err error) {
	dog := exec.Command("/bin/sh", "-c", `read pid && { read released || kill -9 "$pid"; }`)
	dog.Env = environment()
	dog.SysProcAttr = &syscall.SysProcAttr{Setpgid: true}
	cmd.SysProcAttr = &syscall.SysProcAttr{Setpgid: true}
	pipe, err := dog.StdinPipe()
	if err != nil {
		return nil, err
	}
	if err := dog.Start(); err != nil {
		return nil, err
	}
	if err := cmd.Start(); err != nil {
		pipe.Close()
		dog.Wait()
		return nil, err
	}
	fmt.Fprintln(pipe, cmd.Process.Pid)
	return func() {
		fmt.Fprintln(pipe)
		dog.Wait()
	}, nil
}
