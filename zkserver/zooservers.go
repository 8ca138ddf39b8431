package zkserver

import (
	"fmt"
	"maps"
	"net"
	"slices"
	"strconv"
	"strings"
)

// servers reads the server.N lines of zoo.cfg or its dynamicConfigFile. It returns the
// only one, "" if there is none, and an error for an ensemble.
func (s *settings) servers() (string, error) {
	lines, where := s.file, s.path
	if path := s.take("dynamicConfigFile"); path != "" {
		var err error
		if lines, err = readProperties(path); err != nil {
			return "", fmt.Errorf("%s: dynamicConfigFile has the servers of an ensemble and cannot be read, so this server may not be the only one on its data: %w", s.path, err)
		}
		where = path
	}
	if strings.EqualFold(s.take("peerType"), "observer") {
		return "", fmt.Errorf("%s: peerType=observer: this is a member of an ensemble, whose data a standalone server must not write. Use Apache ZooKeeper, or leave the line out on a copy of the data", s.path)
	}
	var only string
	n := 0
	for _, key := range slices.Sorted(maps.Keys(lines)) {
		switch {
		case strings.HasPrefix(key, "server."):
			only = lines[key]
			n++
			delete(lines, key)
		case strings.HasPrefix(key, "group"), strings.HasPrefix(key, "weight"):
			delete(lines, key) // how servers vote
		}
	}
	if n > 1 {
		return "", fmt.Errorf("%s: server.N names %d servers, but this is a standalone server: each of them would keep data of its own. Use Apache ZooKeeper, or leave these lines out", where, n)
	}
	return only, nil
}

// clientOf returns the client address in a server line,
// HOST:PORT:PORT[:ROLE];[HOST:]PORT; port 0 if there is none.
func clientOf(server string) (host string, port int, err error) {
	_, client, ok := strings.Cut(server, ";")
	if !ok {
		return "", 0, nil
	}
	text := strings.TrimSpace(client)
	if strings.Contains(text, ":") {
		if host, text, err = net.SplitHostPort(text); err != nil {
			return "", 0, fmt.Errorf("the client address after the ; of %q: %w", server, err)
		}
	}
	if port, err = strconv.Atoi(text); err != nil || port < 1 || port > 65535 {
		return "", 0, fmt.Errorf("the client port after the ; of %q is not a valid port", server)
	}
	return host, port, nil
}
