// Package fixedseed makes the property tests of package rapid draw the same values on every run.
// Every package with such tests imports it for this effect. RAPID_SEED or -rapid.seed still
// chooses another seed, as "make soak" does.
//
// It also keeps rapid from saving a failure below testdata, where other tests would read the file as one of their
// cases. The printed seed repeats the failure.
package fixedseed

import (
	"flag"

	_ "pgregory.net/rapid" // defines the flag
)

func init() {
	if seed := flag.Lookup("rapid.seed").Value; seed.String() == "0" {
		_ = seed.Set("1") // a valid number
	}
	_ = flag.Set("rapid.nofailfile", "true") // a valid value
}
