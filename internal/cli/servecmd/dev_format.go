package servecmd

import (
	"encoding/json"
	"fmt"
	"io"
	"strings"
	"time"

	"github.com/zkcontroller/zkcontroller/assembly"
	"github.com/zkcontroller/zkcontroller/internal/cli/cmdutil"
)

// devReady is the first object of -o json and -o yaml.
type devReady struct {
	Time             time.Time `json:"time"`
	Event            string    `json:"event"`
	ZooKeeper        string    `json:"zookeeper"`
	BootstrapServers string    `json:"bootstrap_servers"`
	Controller       string    `json:"controller"`
	Admin            string    `json:"admin"`
	Dashboard        string    `json:"dashboard"`
	SecureDir        string    `json:"secure_dir,omitempty"`
}

func (d *dev) printReady(w io.Writer, zk *ZooKeeper, c *assembly.Cluster) {
	ready := devReady{time.Now(), "ready", zk.Address(), strings.Join(c.Bootstrap(), ","), c.Controller(), c.Admin(), d.dashboard(c), d.secureDir}
	d.print(w, ready, fmt.Sprintf("Ready in %d ms.\n", time.Since(d.began).Milliseconds()))
}

// print writes text, or data as one line of JSON or one YAML document. The cluster keeps running if
// nobody reads the output.
func (d *dev) print(w io.Writer, data any, text string) {
	switch *d.format {
	case "json":
		e := json.NewEncoder(cmdutil.EscapedJSON{Writer: w})
		e.SetEscapeHTML(false)
		_ = e.Encode(data)
	case "yaml":
		fmt.Fprintln(w, "---")
		_ = cmdutil.PrintData(w, "yaml", data, nil, nil)
	default:
		fmt.Fprint(w, text)
	}
}
