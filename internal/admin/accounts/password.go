package accounts

import (
	"context"
	"crypto/pbkdf2"
	"crypto/rand"
)

// SetPassword stores a user's password for all SCRAM mechanisms.
func (a *Accounts) SetPassword(ctx context.Context, user, password string) error {
	return a.alter(ctx, "users/"+nodeName(&user), false, func(set map[string]string) error {
		for _, m := range mechanisms {
			salt := []byte(rand.Text())
			salted, err := pbkdf2.Key(m.hash, password, salt, minIterations, m.hash().Size())
			if err != nil {
				return err
			}
			set[m.name] = m.credential(salt, salted, minIterations)
		}
		return nil
	})
}
