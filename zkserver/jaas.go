package zkserver

import (
	"cmp"
	"errors"
	"fmt"
	"maps"
	"os"
	"slices"
	"strconv"
	"strings"
	"text/scanner"
	"unicode"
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
	path, section := s.java["java.security.auth.login.config"], cmp.Or(s.take("sasl.serverconfig"), "Server")
	if path == "" {
		return nil
	}
	text, err := os.ReadFile(strings.TrimPrefix(strings.TrimPrefix(path, "="), "file:"))
	if err == nil {
		a.SASLUsers, err = jaasUsers(string(text), section)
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
func jaasUsers(text, section string) (map[string]string, error) {
	tokens, err := jaasTokens(text)
	if err != nil {
		return nil, err
	}
	var users map[string]string
	for i, token := range tokens[:max(0, len(tokens)-1)] {
		switch {
		case users == nil:
			if unquote(token) == section && tokens[i+1] == "{" {
				users = map[string]string{}
			}
		case token == "}":
			return users, nil
		case strings.HasSuffix(token, ".Krb5LoginModule"):
			return nil, errors.New("Krb5LoginModule is not supported: use DigestLoginModule, or Apache ZooKeeper")
		case token == "=":
			user, ok := strings.CutPrefix(unquote(tokens[i-1]), "user_")
			if !ok {
				continue
			}
			// Taken literally, either would be an easily guessed password.
			if value := tokens[i+1]; value == ";" || strings.Contains(value, "${") {
				return nil, fmt.Errorf("user_%s has no password, or one with ${…}, which is not expanded here: write the password itself", user)
			}
			users[user] = unquote(tokens[i+1])
		}
	}
	if users != nil {
		return nil, fmt.Errorf("section %s does not end: add }; after it", section)
	}
	return nil, nil
}

// jaasTokens splits a JAAS file, whose comments and strings are like Go's.
// Errors give a line and no text, which might be a password.
func jaasTokens(text string) (tokens []string, err error) {
	var s scanner.Scanner
	s.Init(strings.NewReader(text))
	s.Mode = scanner.ScanIdents | scanner.ScanStrings | scanner.ScanComments | scanner.SkipComments
	s.IsIdentRune = func(r rune, _ int) bool {
		return unicode.IsLetter(r) || unicode.IsDigit(r) || strings.ContainsRune("._-$*", r)
	}
	s.Error = func(s *scanner.Scanner, reason string) { err = fmt.Errorf("line %d: %s", s.Pos().Line, reason) }
	for token := s.Scan(); token != scanner.EOF && err == nil; token = s.Scan() {
		if token >= 0 && !strings.ContainsRune("{}=;", token) {
			s.Error(&s, "unexpected character; put values in double quotes")
		}
		tokens = append(tokens, s.TokenText())
	}
	return tokens, err
}

func unquote(token string) string {
	if text, err := strconv.Unquote(token); err == nil {
		return text
	}
	return token
}
