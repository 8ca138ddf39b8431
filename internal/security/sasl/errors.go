package sasl

// LoginError says why a client could not get its credentials or finish its part of a login.
type LoginError struct {
	Cause, Remedy string
	// Unreachable means that the KDC did not answer, so a later attempt may succeed as it is.
	Unreachable bool
}

func (e *LoginError) Error() string { return e.Cause + "; " + e.Remedy }
