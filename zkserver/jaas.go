package zkserver

import (
	"cmp"
	"errors"
	"fmt"
	"maps"
	"slices"
	"strings"

	"github.com/zkcontroller/zkcontroller/internal/security/jaas"
)

// saslUsers reads the users of SASL from the JAAS file that Java's flags name.
func (s *settings) saslUsers(a *Access) error {
	for _, from := range []map[string]string{s.file, s.flags} {
		for _, key := range slices.Sorted(maps.Keys(from)) {
			if key == "superUser" || strings.HasPrefix(key, "superUser.") {
				a.SASLSupers = append(a.SASLSupers, s.take(key))
			}
		}
	}
	path, section := s.java[jaas.FileProperty], cmp.Or(s.take("sasl.serverconfig"), "Server")
	if path == "" {
		return nil
	}
	file, err := jaas.ReadFile(path)
	if err == nil {
		a.SASLUsers, err = jaasUsers(file, section)
	}
	if err != nil {
		return fmt.Errorf("-Djava.security.auth.login.config=%s: %w", path, err)
	}
	if a.SASLUsers == nil {
		s.warnings = append(s.warnings, fmt.Sprintf("%s has no section %s: no client can log in by SASL", path, section))
	}
	return nil
}

// jaasUsers returns the user_NAME options of a section, and nil without that section.
func jaasUsers(file jaas.File, section string) (map[string]string, error) {
	entries, err := file.Section(section)
	if entries == nil {
		return nil, err
	}
	users := map[string]string{}
	for _, e := range entries {
		if e.Module() == "Krb5LoginModule" {
			return nil, errors.New("Krb5LoginModule is not supported: use DigestLoginModule, or Apache ZooKeeper")
		}
		maps.Copy(users, e.Users())
	}
	return users, nil
}
