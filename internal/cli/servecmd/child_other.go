//go:build !unix

package servecmd

import "os"

var userSignals []os.Signal
