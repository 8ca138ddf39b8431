// Package zkhook lets this module's own packages give zkstore what it may not export, since its exported
// names are frozen. Package zkstore fills in the variable when it is initialized.
package zkhook

import "github.com/twmb/franz-go/pkg/sasl"

// Kerberos returns a *zkstore.Login that logs in as principal with the mechanism GSSAPI.
var Kerberos func(principal string, gssapi sasl.Mechanism) any
