package sasl

import "time"

// Names of the supported mechanisms.
const (
	Plain       = "PLAIN"
	SCRAMSHA256 = "SCRAM-SHA-256"
	SCRAMSHA512 = "SCRAM-SHA-512"
	OAuthBearer = "OAUTHBEARER"
)

// Mechanism is a mechanism that a listener offers.
type Mechanism struct {
	Name        string
	MaxLifetime time.Duration // connections.max.reauth.ms; 0 means no limit
	Passwords   Passwords     // for PLAIN
	Tokens      TokenRules    // for OAUTHBEARER
}

// SCRAMUsers returns a user's credential as it is stored in ZooKeeper
// ("salt=…,stored_key=…,server_key=…,iterations=…"), or "" if there is none.
// It is called concurrently, once per login.
type SCRAMUsers func(mechanism, user string) string

// TokenRules holds the unsecuredValidator options of OAuthBearerLoginModule.
type TokenRules struct {
	PrincipalClaim string // default "sub"
	ScopeClaim     string // default "scope"
	RequiredScope  []string
	ClockSkew      time.Duration

	// PasswordClaim, if set, names a claim that must hold the user's password in Passwords.
	PasswordClaim string
	Passwords     Passwords
}

// PasswordClaimOption is the JAAS option for TokenRules.PasswordClaim. Kafka does not have it.
const PasswordClaimOption = "zkcPasswordClaim"
