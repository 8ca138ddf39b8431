package clientconfig

import (
	"errors"
	"fmt"
	"net/netip"
	"strings"

	"github.com/zkcontroller/zkcontroller/internal/base/parse"
)

// Seeds returns HOST:PORT for each bootstrap server in a list with commas. It refuses a server
// such as SSL://HOST:PORT if c would connect with less protection than that names.
func (c Config) Seeds(list string) (seeds []string, _ error) {
	for server := range strings.SplitSeq(list, ",") {
		if server = strings.TrimSpace(server); server == "" {
			continue
		}
		if ip, err := netip.ParseAddr(server); err == nil && ip.Is6() {
			server = "[" + server + "]"
		}
		e, err := parse.Address(server, 9092)
		if err != nil {
			return nil, err
		}
		if err := e.Check(c.tls != nil, c.login != nil); err != nil {
			return nil, fmt.Errorf("%w; give --command-config with a file that sets this security.protocol", err)
		}
		seeds = append(seeds, e.String())
	}
	if seeds == nil {
		return nil, errors.New("give HOST:PORT")
	}
	return seeds, nil
}
