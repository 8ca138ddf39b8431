//go:build !unix

package kraftprocess

import (
	"errors"
	"os/exec"
)

func startTied(*exec.Cmd) (release func(), err error) {
	return nil, errors.New("only Linux, macOS and other Unix systems are supported")
}
