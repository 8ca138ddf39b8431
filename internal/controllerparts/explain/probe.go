package explain

import (
	"bytes"

	"github.com/zkcontroller/zkcontroller/zkpaths"
)

var ProbeData = zkpaths.EncodeISRNotification(nil)

// IsProbe reports whether an ISR change notification has the payload of a probe.
func IsProbe(data []byte) bool { return bytes.Equal(data, ProbeData) }
