package sasl

import (
	"crypto/sha256"
	"crypto/subtle"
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
