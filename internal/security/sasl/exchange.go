package sasl

import "time"

// Step consumes one message of a client. Its errors are of type *Refusal.
type Step func(message []byte, now time.Time) (Result, error)

// Result is the outcome of a Step.
type Result struct {
	Reply []byte
	// Next takes the client's next message. It is nil once User is authenticated.
	Next    Step
	User    string
	Expires time.Time // of the credential; zero means never
}

// Refusal is a failed authentication. It contains no credentials.
type Refusal struct {
	// Message is Kafka's text for the client. If it is empty, the client learns only that its
	// credentials are invalid.
	Message string
	Reason  string // cause and remedy, for the server's log
}

// Error returns the reason.
func (r *Refusal) Error() string { return r.Reason }

func refuse(message, reason string) (Result, error) { return Result{}, &Refusal{message, reason} }

func malformed(message string) (Result, error) {
	return refuse(message, "the client's message is malformed; check its SASL settings")
}

func otherIdentity(message string) (Result, error) {
	return refuse(message, "the client asked to act as another user; remove its authorization id")
}

const otherUsername = "Authentication failed: Client requested an authorization id that is different from username"

// Start returns the first step of an exchange. users and nonce are for SCRAM; the nonce must
// be unpredictable and free of commas.
func (m Mechanism) Start(users SCRAMUsers, nonce string) Step {
	switch m.Name {
	case Plain:
		return m.Passwords.step
	case SCRAMSHA256, SCRAMSHA512:
		return newSCRAM(m.Name, users, nonce).first
	case OAuthBearer:
		return m.Tokens.step
	}
	return func([]byte, time.Time) (Result, error) {
		return refuse("", "the mechanism is not supported; remove it from sasl.enabled.mechanisms")
	}
}
