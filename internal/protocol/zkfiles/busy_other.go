//go:build !linux

package zkfiles

// otherWriter returns "": only on Linux can other processes be inspected.
func otherWriter(string) string { return "" }
