package accounts

import (
	"context"
	"crypto/pbkdf2"
	"crypto/rand"

	"github.com/zkcontroller/zkcontroller/internal/admin/adminzk"
)

// SetPassword stores a user's password for all SCRAM mechanisms.
func (a *Accounts) SetPassword(ctx context.Context, user, password string) error {
	edit := a.edit(ctx, "users/"+nodeName(&user), func(set map[string]string) error {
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
	return adminzk.AlterConfigs(ctx, a.store, edit)
}
