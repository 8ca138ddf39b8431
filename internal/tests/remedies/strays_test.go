package remedies

import (
	"os"
	"path/filepath"

	"github.com/zkcontroller/zkcontroller/zkpaths"
)

// withStrayFolders are pairs of troubles already: a partition is offline, and a broker outside its replica list has
// a folder of it. Each makes true one of the two alternatives that doctor then has for an unclean election.
var withStrayFolders = []trouble{
	{name: "a dropped replica has the longest live log", findings: "offline-partition", replicas: "acb", probe: true, cause: func(s scene) {
		s.strand("b", "ca")
		s.assign("ab")
		s.remove(zkpaths.Controller)
		s.settle()
		s.start(s.id('c'))
	}},
	{name: "a deleted topic has left a folder of an offline partition", findings: "offline-partition", replicas: "ab", probe: true, cause: func(s scene) {
		s.kill(s.id('d'))
		folder := filepath.Join(s.hosts[s.id('d')].options.LogDirs[0], s.first().String())
		s.must(os.MkdirAll(folder, 0o700))
		s.must(os.WriteFile(filepath.Join(folder, "00000000000000000000.log"), batchOf([]byte("old")), 0o600))
		s.start(s.id('d'))
		s.strand("b", "a")
	}},
}
