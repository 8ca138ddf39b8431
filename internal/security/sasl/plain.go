package sasl

import (
	"crypto/sha256"
	"crypto/subtle"
	"fmt"
	"strings"
	"time"
)

// Passwords holds the users of PLAIN. The zero value admits nobody.
type Passwords struct {
	match func(user, password string) bool
}

// NewPasswords returns the Passwords for a map from user name to password.
func NewPasswords(users map[string]string) Passwords {
	sums := map[string][sha256.Size]byte{} // of equal length, so comparing takes constant time
	for user, password := range users {
		sums[user] = sha256.Sum256([]byte(password))
	}
	return Passwords{func(user, password string) bool {
		want, known := sums[user]
		got := sha256.Sum256([]byte(password))
		return subtle.ConstantTimeCompare(got[:], want[:]) == 1 && known
	}}
}

// Match reports whether user has this password.
func (p Passwords) Match(user, password string) bool {
	return p.match != nil && p.match(user, password)
}

// step is the only step of PLAIN (RFC 4616).
func (p Passwords) step(message []byte, _ time.Time) (Result, error) {
	parts := strings.SplitN(string(message), "\x00", 4)
	if len(parts) != 3 {
		return malformed(fmt.Sprintf("Invalid SASL/PLAIN response: expected 3 tokens, got %d", len(parts)))
	}
	actAs, user, password := parts[0], parts[1], parts[2]
	switch {
	case user == "":
		return malformed("Authentication failed: username not specified")
	case password == "":
		return malformed("Authentication failed: password not specified")
	case !p.Match(user, password): // the name is not logged: it may be a misplaced password
		return refuse("Authentication failed: Invalid username or password",
			"unknown user or wrong password; compare the client's with the user_NAME options of the listener's JAAS entry")
	case actAs != "" && actAs != user:
		return otherIdentity(otherUsername)
	}
	return Result{User: user}, nil
}
